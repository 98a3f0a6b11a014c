package harness

import (
	"context"
	"fmt"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// receiptsLate is how long after a read the board knows of it, and some time for the commit: nodes
// gather what they showed for a second.
const receiptsLate = 1500 * time.Millisecond

// note ends an example: what came of it, and how the board was used.
func (h *Host) note(ctx context.Context, v Verdict) error {
	word := "WRONG"
	if v.Right {
		word = "right"
	}
	fmt.Printf("\n%-12s %s: %s\n", "result", word, v.Text)
	if !h.onlyWorkers {
		if err := h.noteSharing(ctx); err != nil {
			return err
		}
	}
	fmt.Printf("%-12s %s\n", "watch", h.record.file.Name())
	if h.cluster == nil {
		fmt.Printf("%-12s %s stays; raftboard board delete %s removes it\n", "board", h.Board.Name(), h.Board.Name())
	}
	return nil
}

// noteSharing says what the members read, overwrote and took over from each other.
func (h *Host) noteSharing(ctx context.Context) error {
	select {
	case <-time.After(receiptsLate):
	case <-ctx.Done():
		return ctx.Err()
	}
	stats, _, err := h.Board.Stats(ctx, client.ReadOptions{})
	if err != nil {
		return err
	}
	members, _, err := h.Board.Members(ctx, client.ReadOptions{})
	if err != nil {
		return err
	}
	h.noteReads(stats.GetReadPairs())
	h.noteConflicts(stats.GetCounters(), members)
	fmt.Printf("%-12s %d: items taken over from a holder who was not heard of any more\n", "reclaims", stats.GetCounters().GetReclaims())
	return nil
}

// noteReads says which member read what another one wrote.
func (h *Host) noteReads(pairs []*boardpb.ReadPair) {
	title := "reads"
	for _, p := range pairs {
		if h.members[p.GetReader()] != nil && h.members[p.GetAuthor()] != nil {
			fmt.Printf("%-12s %s read %s: %d\n", title, p.GetReader(), p.GetAuthor(), p.GetCount())
			title = ""
		}
	}
	if title != "" {
		fmt.Printf("%-12s nobody read anybody: this work needs no board\n", title)
	}
}

// noteConflicts says how many of the writes that replace something were refused, of keys and of files,
// because another had been faster.
func (h *Host) noteConflicts(c *boardpb.Counters, members []*wirepb.MemberRow) {
	writes, unseen := c.GetSets()+c.GetConflicts(), uint64(0)
	for _, m := range members {
		writes += m.GetMember().GetSent()
		for _, r := range m.GetMember().GetRefusals() {
			if r.GetReason() == "not_seen" {
				unseen += r.GetCount()
			}
		}
	}
	if writes == 0 {
		fmt.Printf("%-12s none: nobody replaced anything\n", "conflicts")
		return
	}
	late := c.GetConflicts() + unseen
	fmt.Printf("%-12s %.1f %%: %d of %d writes came too late, for another had written; the seen rule of files refused %d\n", "conflicts",
		100*float64(late)/float64(writes), late, writes, unseen)
}
