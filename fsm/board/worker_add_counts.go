package board

import (
	"slices"

	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation add_counts, with which a running job adds to its counts, such as the tokens it has used.
// Like the operation report, it needs no loop (session), takes no rev (commit number) and leaves no event.
var addCountsOp = keyOp(operation[*boardpb.AddCounts]{level: state.Level6, role: writers, surface: leaseSurface, check: checkAddCounts, apply: addToAttempt})

func checkAddCounts(o *boardpb.AddCounts) *boardpb.Result {
	if len(o.Counts) == 0 {
		return bad("counts", "give at least one name with its amount")
	}
	if r := checkAttemptReport(&boardpb.AttemptReport{Key: o.Key, Counts: o.Counts}); r != nil {
		return r
	}
	for i, c := range o.Counts {
		if slices.ContainsFunc(o.Counts[:i], func(earlier *boardpb.Count) bool { return earlier.Name == c.Name }) {
			return bad("counts", "%q stands twice", c.Name)
		}
	}
	return nil
}

func addToAttempt(x *state.Txn, o *boardpb.AddCounts) *boardpb.Result {
	if r := attempts.Add(x, o); r != nil {
		return r
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation}
}
