package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

func (a *app) statsCommand() *cobra.Command {
	var members bool
	c := leaf(verb{use: "stats", short: "How the board is used: conflicts, reclaims, fence refusals, entries per namespace",
		long:     "With --members:\n" + membersLong,
		examples: [2]string{`raftboard stats --members`, `raftboard stats -o json | jq .conflict_rate`},
		args:     cobra.NoArgs,
		run: func(ctx context.Context, _ []string) error {
			if members {
				return a.printMembers(ctx)
			}
			b, err := a.board(ctx)
			if err != nil {
				return err
			}
			s, read, err := b.Stats(ctx, a.reading())
			if err != nil {
				return refused(err)
			}
			for i, advice := range s.GetAdvice() {
				s.Advice[i] = a.withGlobalFlags(advice)
			}
			o := jsonform.Stats(a.g.board, read.Rev, s)
			return a.out.Print(render.View{Object: render.From(o), Names: []string{a.g.board}, Table: statsTable(s, read.Rev)})
		}})
	c.Flags().BoolVar(&members, "members", false, "what each member did with shared files, and what is missing in how it is run")
	return c
}

func statsTable(s *wirepb.StatsAnswer, rev uint64) *render.Table {
	c := s.GetCounters()
	t := &render.Table{Columns: render.Cols("WHAT", "COUNT", "NOTE")}
	t.Row("rev", num(rev), fmt.Sprintf("oldest served %d", s.GetOldestRev()))
	t.Row("keys", num(s.GetKeys()), render.Bytes(s.GetLiveBytes()))
	t.Row("active loops", num(s.GetLoopsActive()))
	t.Row("accepted sets", num(c.GetSets()))
	t.Row("appends", num(c.GetAppends()))
	t.Row("conflicts", num(c.GetConflicts()), fmt.Sprintf("rate %.1f %% of sets; %d persistent", 100*jsonform.ConflictRate(s),
		c.GetPersistentConflicts()))
	t.Row("claims", num(c.GetClaims()), fmt.Sprintf("%d completed", c.GetCompletes()))
	t.Row("reclaims", num(c.GetReclaims()), reclaimNote(s))
	t.Row("fence rejections", num(c.GetFenceRejections()))
	t.Row("parked items", num(jsonform.ParkedNow(s)), fmt.Sprintf("%d times an item was tried out", c.GetParks()))
	t.Row("reads of others", num(c.GetCrossReads()), readsNote(c))
	for _, p := range s.GetReadPairs() {
		t.Row("reads by "+p.GetReader(), num(p.GetCount()), "of what "+p.GetAuthor()+" wrote")
	}
	for _, ns := range s.GetNamespaces() {
		note := ""
		if ns.GetReady()+ns.GetHeld()+ns.GetDelayed()+ns.GetParked()+ns.GetDone()+ns.GetBlocked() > 0 {
			note = fmt.Sprintf("ready %d, held %d, delayed %d, parked %d, done %d", ns.GetReady(), ns.GetHeld(), ns.GetDelayed(),
				ns.GetParked(), ns.GetDone())
		}
		if ns.GetBlocked() > 0 {
			note += fmt.Sprintf(", blocked %d", ns.GetBlocked())
		}
		t.Row("entries "+ns.GetPattern(), num(ns.GetEntries()), note)
	}
	for _, one := range s.GetSpaces() {
		if one.GetLeaseMs() == 0 {
			continue
		}
		note := "too few items were completed to tell how long work takes"
		if one.GetSamples() > 0 {
			note = fmt.Sprintf("95 %% of %d items were done within %s", one.GetSamples(), render.Duration(one.GetP95Ms()))
		}
		t.Row("lease "+one.GetUsage().GetPattern(), render.Duration(one.GetLeaseMs()), note)
	}
	for _, e := range s.GetPersistentConflicts() {
		t.Rows = append(t.Rows, []render.Cell{{Text: "persistent conflict", Style: render.Warn}, {Text: "rev " + num(e.GetRev())},
			{Text: e.GetKey() + " by " + e.GetAuthor()}})
	}
	for _, advice := range s.GetAdvice() {
		t.Rows = append(t.Rows, []render.Cell{{Text: "advice", Style: render.Warn}, {}, {Text: advice}})
	}
	return t
}

// readsNote says how far the number of reads can be believed.
func readsNote(c *boardpb.Counters) string {
	if n := c.GetReadsDropped(); n > 0 {
		return fmt.Sprintf("and perhaps %d more: their receipts were lost", n)
	}
	if c.GetCrossReads() == 0 {
		return "nobody has read what another wrote, up to a second ago"
	}
	return "up to a second ago"
}

// reclaimNote tells leases that are too short from workers that die: by whether the old holder was heard from.
func reclaimNote(s *wirepb.StatsAnswer) string {
	c := s.GetCounters()
	switch {
	case c.GetExpiries() == 0:
		return "no lease ran out"
	case c.GetLateRenewals() > 0:
		return fmt.Sprintf("%d leases ran out, %d holders were heard from afterwards: leases may be too short",
			c.GetExpiries(), c.GetLateRenewals())
	}
	return fmt.Sprintf("%d leases ran out, no holder was heard from afterwards: workers died", c.GetExpiries())
}
