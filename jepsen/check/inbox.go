package check

import (
	"slices"
	"strings"

	"raftboard/jepsen/history"
)

// Inboxes checks rule U7: a read of an inbox shows exactly the oldest messages that were sent to the reader and that
// the reader had not marked as read. The parameter a gives the agreed order. In the workload, a reader marks only what it was shown,
// and at the end reads until its inbox is empty. So each acknowledged message must reach the reader in order, and may
// repeat only until it is marked.
func Inboxes(h *history.History, a *Order) (found []Finding) {
	sent, marks := map[string][]*history.Applied{}, map[string][]*history.Applied{}
	for i := range a.Records {
		switch r := &a.Records[i]; {
		case r.Command.Board != h.Run.Board || !r.OK():
		case r.Command.GetMarkRead() != nil:
			marks[r.Command.Actor.GetPrincipal()] = append(marks[r.Command.Actor.GetPrincipal()], r)
		default:
			for _, name := range r.Command.GetPost().GetTo() {
				sent[name] = append(sent[name], r)
			}
		}
	}
	shown := map[string]uint64{} // the newest message, by reader
	for i := range h.Ops {
		op := &h.Ops[i]
		if op.Kind != history.Inbox || op.Outcome != history.OK || len(op.Result.Seen) == 0 {
			continue
		}
		page := op.Result.Seen[0]
		explainsPage := func(through uint64) bool { return isPage(op, sent[op.Client], through) }
		if !slices.ContainsFunc(readPositions(h, op, marks[op.Client]), explainsPage) {
			found = append(found, violation("U7", "%s was shown the messages %v at rev %d, which are not its oldest unread ones as they were sent",
				op.Client, page.Versions, op.Result.Rev).of(op.ID))
		}
		shown[op.Client] = slices.Max(append([]uint64{shown[op.Client]}, page.Versions...))
	}
	for i := range h.Ops {
		op := &h.Ops[i]
		if op.Kind != history.Send || op.Outcome != history.OK {
			continue
		}
		for _, r := range a.ByCall(op.CallID()) {
			for _, name := range r.Command.GetPost().GetTo() {
				if r.OK() && op.Result.Version > shown[name] {
					found = append(found, violation("U7", "message %d was acknowledged, and %s never saw it", op.Result.Version, name).of(op.ID))
				}
			}
		}
	}
	return found
}

// readPositions lists the message numbers after which a read may start. One comes from the last mark_read that was
// acknowledged before the read. The others come from later mark_read calls whose answers were lost.
func readPositions(h *history.History, read *history.Op, marks []*history.Applied) []uint64 {
	positions := []uint64{0}
	for _, r := range marks {
		id := history.OpOf(r.Command.CallId)
		if id == 0 || id > read.ID {
			continue
		}
		through := r.Command.GetMarkRead().ThroughMessage
		// If the client got the answer to this mark_read, no earlier position is possible any more.
		i, known := slices.BinarySearchFunc(h.Ops, id, func(op history.Op, id uint64) int { return int(op.ID) - int(id) })
		if known && h.Ops[i].Outcome == history.OK {
			positions = slices.DeleteFunc(positions, func(p uint64) bool { return p <= through })
		}
		positions = append(positions, through)
	}
	return positions
}

// isPage tells whether a read shows exactly the messages after the number through, up to its limit and its rev.
func isPage(read *history.Op, sent []*history.Applied, through uint64) bool {
	page := read.Result.Seen[0]
	n := 0 // how many messages of the page have matched
	for _, r := range sent {
		if r.Result.Version <= through || r.Result.Rev > read.Result.Rev || uint64(n) == read.Args.Limit {
			continue
		}
		if n == len(page.Versions) || page.Versions[n] != r.Result.Version || !strings.HasSuffix(page.Items[n], r.Command.GetPost().Content) {
			return false
		}
		n++
	}
	return n == len(page.Versions)
}
