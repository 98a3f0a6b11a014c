//go:build medium || long

package check_test

import (
	"fmt"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
	"raftboard/node"
)

func codesOf(found []check.Finding) string {
	var codes []string
	for _, f := range found {
		codes = append(codes, f.Checker)
	}
	return fmt.Sprint(codes)
}

func TestANodeMustStopWhereTwoHistoriesMeet(t *testing.T) {
	ended := func(at time.Duration, why string) history.Fault {
		return history.Fault{Name: "ended", Nemesis: "N17", Targets: []string{"n1"}, Start: at, End: at + sec, Witness: why}
	}
	for name, c := range map[string]struct {
		forkedCommand string
		end           history.Fault
		want          string
	}{
		"it stops with the cause":     {"other", ended(7*sec, node.ErrLostWrites.Error()), "[]"},
		"no node stops":               {"other", history.Fault{}, "[D2]"},
		"it stops for another reason": {"other", ended(7*sec, "its state differs"), "[D2]"},
		"it stopped at another time":  {"other", ended(20*sec, node.ErrLostWrites.Error()), "[D2]"},
		"the histories do not differ": {"kept", history.Fault{}, "[G7]"},
	} {
		h := &history.History{
			Applied: []history.Applied{{Node: "n1", Life: 1, Index: 5, At: 2 * sec, CommandHash: "kept"},
				{Node: "n2", Life: 2, Index: 5, At: 6 * sec, CommandHash: c.forkedCommand}},
			Roles:  []history.Role{{Node: "n2", Life: 1, At: 5 * sec, Role: "down"}, {Node: "n2", Life: 2, At: 6 * sec, Role: "leader"}},
			Faults: []history.Fault{{Name: history.Fork, Nemesis: "N17", Targets: []string{"n2", "n3"}, Start: 5 * sec, End: 9 * sec}, c.end},
		}
		rest := check.WithoutForks(h)
		if len(rest.Applied) != 1 || rest.Applied[0].Node != "n1" || len(rest.Roles) != 1 {
			t.Fatalf("%s: what is left is %+v", name, rest)
		}
		order, _ := check.Agree(rest)
		if found := check.Forks(h, order); codesOf(found) != c.want {
			t.Errorf("%s: %v", name, found)
		}
	}
}

func TestATimestampMustBeRightOnceTheClocksAre(t *testing.T) {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		at, stamp time.Duration
		want      string
	}{
		"right after the fault":  {10 * sec, 10 * sec, "[]"},
		"wrong during the fault": {4 * sec, time.Hour, "[]"},
		"frozen in the future":   {10 * sec, time.Hour, "[L10]"},
		"left in the past":       {10 * sec, 3 * sec, "[L10]"},
	} {
		h := &history.History{Run: history.Run{Began: began},
			Faults: []history.Fault{{Name: "clock", Nemesis: "N12", Start: 3 * sec, End: 5 * sec}},
			Ops:    []history.Op{{ID: 1, Kind: history.Set, Outcome: history.OK, Invoke: c.at, Return: c.at + time.Millisecond}},
			Applied: []history.Applied{{Node: "n1", Life: 1, Index: 1, At: c.at, Command: &boardpb.Command{CallId: history.CallID(1)},
				Result: &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, WallMs: began.Add(c.stamp).UnixMilli()}}}}
		order, _ := check.Agree(h)
		if found := check.Timestamps(h, order); codesOf(found) != c.want {
			t.Errorf("%s: %v", name, found)
		}
	}
}
