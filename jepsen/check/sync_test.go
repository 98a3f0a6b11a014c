//go:build medium || long

package check_test

import (
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// The planted bugs M80 to M83 show that O2 to O5 can fail in a run. These histories add O1, and answers that nothing backs.
func TestTheOutcomesOfSyncAreHeldToTheBoardAndToEachOther(t *testing.T) {
	const (
		granted = `[{"answer":"ok","grants":[{"key":"claims/a","generation":1,"steps":{}}]}]`
		nothing = `[{"answer":"ok"}]`
	)
	for _, c := range []struct{ name, first, again, want string }{
		{"the same again", granted, granted, ""},
		{"the lease has ended since", granted, `[{"answer":"ok","refusal":"no_lease"}]`, ""},
		{"the repeat drops the grant", granted, nothing, "O1"},
		{"the repeat gets another grant", granted, strings.Replace(granted, "claims/a", "claims/b", 1), "O1"},
		{"an outcome is missing", granted, `[]`, "O2"},
		{"nobody hears of the grant", nothing, nothing, "O3"},
		{"a step from nowhere", strings.Replace(granted, "{}", `{"ask":"1"}`, 1), granted, "O4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			trace := newTrace().open("w", 1).post(9, stepItem, 2)
			claim := &boardpb.Command{CallId: history.CallID(1), Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}
			trace.do("w", 0, claim, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: stepItem, Generation: 1, Rev: 3, DurationMs: 1000})
			args := history.Args{Identity: "k", Value: `[{"claim":1}]`}
			h := &history.History{Run: history.Run{Board: theBoard, Workload: history.SyncWorkload}, Applied: trace.records, Ops: []history.Op{
				{ID: 1, Kind: terms.Sync, Args: args, Outcome: history.OK, Result: history.Result{Value: c.first}},
				{ID: 2, Kind: terms.SyncRepeat, Args: args, Outcome: history.OK, Result: history.Result{Value: c.again}}}}
			isOfOthers := func(f check.Finding) bool { return !strings.HasPrefix(f.Checker, "O") }
			fires(t, c.want, slices.DeleteFunc(check.Whole(h).Findings, isOfOthers))
		})
	}
}
