package monitor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

func TestHowManyOfFiveVotersMayFail(t *testing.T) {
	type nodes = []*wirepb.NodeState
	link := func(from *wirepb.NodeState, ms float64, to ...*wirepb.NodeState) {
		for _, n := range to {
			from.RoundTrips = append(from.RoundTrips, &wirepb.RoundTrip{NodeId: n.Id, Ms: ms, Unreachable: ms == 0})
		}
	}
	for name, c := range map[string]struct {
		change  func(nodes)
		timing  node.Timing
		want    int
		warning string
	}{
		"nothing is measured":   {change: func(nodes) {}, want: 2},
		"one broken link":       {change: func(n nodes) { link(n[0], 0, n[1]) }, want: 2, warning: "n0 cannot reach"},
		"two of one node":       {change: func(n nodes) { link(n[0], 0, n[1:3]...) }, want: 1, warning: "n0 cannot reach"},
		"a single hub":          {change: func(n nodes) { link(n[0], 0, n[2:4]...); link(n[1], 0, n[2:4]...) }, warning: "n0 and n1 cannot reach"},
		"far behind":            {change: func(n nodes) { n[0].LastLog = 1000 }, want: 1, warning: "n0 lacks 4000"},
		"a snapshot arrives":    {change: func(n nodes) { n[0].Ready, n[0].Condition = false, receivingSnapshot }, want: 1},
		"the condition decides": {change: func(n nodes) { n[0].Ready, n[0].Condition, n[0].Note = false, replaying, "other words" }, want: 2},
		"stopping":              {change: func(n nodes) { n[0].Ready, n[0].Condition = false, outOfService }, want: 1},
		"far":                   {change: func(n nodes) { link(n[0], 400, n[1:]...) }, want: 2},
		"too far":               {change: func(n nodes) { link(n[0], 1200, n[1:]...) }, want: 1, warning: "with --leader-lease-timeout 4s"},
		"a short heartbeat": {change: func(n nodes) { link(n[0], 400, n[1:]...) }, timing: node.Timing{Heartbeat: time.Second / 2},
			want: 1, warning: "--heartbeat-timeout 500ms"},
	} {
		q := quorum{voters: 5, expected: 5000, timingOf: func(string) node.Timing { return c.timing }}
		for i := range q.voters {
			id := fmt.Sprint("n", i)
			q.nodes = append(q.nodes, &wirepb.NodeState{Id: id, Name: id, Suffrage: "voter", Ready: true, Condition: well, LastLog: 5000, UptimeMs: 60_000})
		}
		c.change(q.nodes)
		if all := strings.Join(q.warnings(), "\n"); q.canLose() != c.want || !strings.Contains(all, c.warning) || c.warning == "" && all != "" {
			t.Errorf("%s: it can lose %d, and warns %q", name, q.canLose(), all)
		}
	}
}

func TestOnlyNewTermsOfTheLastHourAreRecentElections(t *testing.T) {
	record := &boardpb.ClusterRecord{Leaderships: []*boardpb.Leadership{
		{Term: 2}, {Term: 3, WallMs: 1000}, {Term: 5, WallMs: 9000}, {Term: 5, WallMs: 9500, Resumed: true}}}
	for seconds, want := range map[int64]uint32{10: 2, 3605: 1, 3610: 0} {
		if got := recentElections(record, time.Unix(seconds, 0)); got != want {
			t.Errorf("after %d s there are %d, not %d", seconds, got, want)
		}
	}
}
