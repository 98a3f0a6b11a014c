package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation lend_budget. Like the operation report, it needs no loop (session), takes no rev (commit number) and
// leaves no event.
var lendBudgetOp = keyOp(operation[*boardpb.LendBudget]{level: state.Level7, role: writers, surface: leaseSurface, apply: lendBudget})

func lendBudget(x *state.Txn, o *boardpb.LendBudget) *boardpb.Result {
	l := x.Lease(o.Key)
	if l.GetState() != boardpb.LeaseState_LEASE_STATE_HELD || l.Owner != state.Principal(x.Command().Actor) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: o.Key, Message: "you run no job for " + o.Key,
			Hint: "send this from the job, under the name that claimed the item"}
	}
	x.LendBudget(o.Key)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: l.Generation}
}
