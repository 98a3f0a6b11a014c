package boards

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) statsCommand() *cobra.Command {
	var members, room bool
	c := cli.Leaf(cli.Verb{Use: "stats", Short: "Show how a board is used: entries, conflicts and lost leases",
		Example: `raftboard stats
raftboard stats --room`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if members && room {
				return exitcode.Usagef("leave out one of them", "--members and --room exclude each other")
			}
			if room {
				return a.printRoom(ctx)
			}
			if members {
				return a.printMembers(ctx)
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			s, read, err := b.Stats(ctx, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			a.addFlagsToAdvice(s)
			o := jsonform.Stats(a.g.Board, read.Rev, s)
			return a.console.Out.Print(render.View{Object: render.From(o), Names: []string{a.g.Board}, Table: statsTable(s, read.Rev)})
		}})
	c.Flags().BoolVar(&members, "members", false, "show each member's use of shared files, as member list explains it")
	c.Flags().BoolVar(&room, "room", false, "show who takes up the board's space and how to free it; this reads the whole board")
	return c
}

func statsTable(s *wirepb.StatsAnswer, rev uint64) *render.Table {
	c := s.GetCounters()
	t := &render.Table{Columns: render.Cols("WHAT", "COUNT", "NOTE")}
	t.Row("rev", cli.Num(rev), fmt.Sprintf("oldest served %d", s.GetOldestRev()))
	t.Row("keys", cli.Num(s.GetKeys()), render.Bytes(s.GetLiveBytes()))
	if n := s.GetAttachmentBytes(); n > 0 {
		t.Row("attached files", render.Bytes(n), "equal content counts once")
	}
	t.Row("active loops", cli.Num(s.GetLoopsActive()))
	t.Row("accepted sets", cli.Num(c.GetSets()))
	t.Row("appends", cli.Num(c.GetAppends()))
	t.Row("conflicts", cli.Num(c.GetConflicts()), fmt.Sprintf("rate %.1f %% of sets; %d persistent", 100*jsonform.ConflictRate(s),
		c.GetPersistentConflicts()))
	t.Row("claims", cli.Num(c.GetClaims()), fmt.Sprintf("%d completed", c.GetCompletes()))
	t.Row("reclaims", cli.Num(c.GetReclaims()), reclaimNote(s))
	t.Row("fence rejections", cli.Num(c.GetFenceRejections()))
	t.Row("parked items", cli.Num(jsonform.ParkedNow(s)), fmt.Sprintf("items were parked %s so far", cli.CountOf(c.GetParks(), "time")))
	if n := jsonform.CancelledNow(s); n > 0 {
		t.Row("cancelled items", cli.Num(n))
	}
	t.Row("reads of others", cli.Num(c.GetCrossReads()), readsNote(c))
	for _, p := range s.GetReadPairs() {
		t.Row("reads by "+p.GetReader(), cli.Num(p.GetCount()), "of what "+p.GetAuthor()+" wrote")
	}
	for _, ns := range s.GetNamespaces() {
		note := ""
		if ns.GetReady()+ns.GetHeld()+ns.GetDelayed()+ns.GetParked()+ns.GetDone()+ns.GetBlocked()+ns.GetCancelled() > 0 {
			note = fmt.Sprintf("ready %d, held %d, delayed %d, parked %d, done %d", ns.GetReady(), ns.GetHeld(), ns.GetDelayed(),
				ns.GetParked(), ns.GetDone())
		}
		if ns.GetBlocked() > 0 {
			note += fmt.Sprintf(", blocked %d", ns.GetBlocked())
		}
		if ns.GetCancelled() > 0 {
			note += fmt.Sprintf(", cancelled %d", ns.GetCancelled())
		}
		t.Row("entries "+ns.GetPattern(), cli.Num(ns.GetEntries()), note)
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
		t.Rows = append(t.Rows, []render.Cell{{Text: "persistent conflict", Style: render.Warn}, {Text: "rev " + cli.Num(e.GetRev())},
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

// reclaimNote says why leases ran out. If their holders were heard from afterwards, the leases may be too short. Otherwise the workers
// died.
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

// addFlagsToAdvice rewrites the node's advice so that the commands in it carry the flags of this call, such as --board. It needs the
// template of each text, called a wording, which the node sends along. Advice without a wording gets a note at its end that names the flags.
func (a *app) addFlagsToAdvice(s *wirepb.StatsAnswer) {
	for i, advice := range s.GetAdvice() {
		s.Advice[i] = a.console.NodeHint(advice, s.GetAdviceWordings()...)
	}
}
