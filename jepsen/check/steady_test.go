//go:build medium || long

package check_test

import (
	"testing"
	"time"

	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

func TestADistantMajorityMustCommitAndKeepItsLeader(t *testing.T) {
	one, two := []string{"n1"}, []string{"n1", "n2"}
	for name, c := range map[string]struct {
		down               []string // from 10 to 50 s
		elected, committed time.Duration
		want               string
	}{
		"a failover":                     {one, 14 * sec, 31 * sec, ""},
		"an election before any fault":   {one, 5 * sec, 31 * sec, "G9"},
		"an election long after a fault": {one, 40 * sec, 31 * sec, "G9"},
		"a stall":                        {one, 14 * sec, 45 * sec, "G8"},
		"no majority":                    {two, 40 * sec, 45 * sec, ""},
	} {
		h := &history.History{
			Run:    history.Run{Network: "far", Nodes: []string{"n1", "n2", "n3"}, Ended: 60 * sec},
			Faults: []history.Fault{{Nemesis: "N7", Targets: c.down, Start: 10 * sec, End: 50 * sec}},
			Roles:  []history.Role{{Role: "leader", At: sec}, {Role: "leader", At: c.elected}},
			Ops: []history.Op{
				{Kind: history.Set, Invoke: 2 * sec, Return: 3 * sec, Ended: 1, Outcome: history.OK},
				{Kind: history.Set, Invoke: 30 * sec, Return: 31 * sec, Ended: 2, Outcome: history.Info},
			},
			// The second record is a replay, which must not hide the stall.
			Applied: []history.Applied{{Index: 1, At: 3 * sec}, {Index: 1, At: 32 * sec}, {Index: 2, At: c.committed}},
		}
		got := ""
		for _, f := range check.Globals(h, &check.Order{}) {
			got += f.Checker
		}
		if got != c.want {
			t.Errorf("%s: %q fired, want %q", name, got, c.want)
		}
	}
}
