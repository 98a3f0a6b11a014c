package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// itemToRequeue finds an item that must have a status, and the generation that the caller saw if it names one.
func itemToRequeue(x *state.Txn, key string, status boardpb.ItemStatus, generation *uint64) (*boardpb.Lease, *boardpb.Result) {
	if _, r := leasedSpace(x, key); r != nil {
		return nil, r
	}
	switch l := x.Lease(key); {
	case l == nil:
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key}
	case l.Status() != status:
		return nil, wrongState(l)
	case generation != nil && *generation != l.Generation:
		r := wrongState(l)
		r.Field = fmt.Sprintf("at generation %d", l.Generation)
		return nil, r
	case l.State == done && lostInput(x, l):
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: key, Field: fieldInput}
	default:
		return l, nil
	}
}

// retryNow ends the delay of an item. Its earlier attempts still count.
func retryNow(x *state.Txn, o *boardpb.Unpark) *boardpb.Result {
	l, r := itemToRequeue(x, o.Key, boardpb.ItemStatus_ITEM_STATUS_DELAYED, o.IfGeneration)
	if r != nil {
		return r
	}
	next := state.CloneLease(l)
	next.FreeTMs, next.Rev = 0, x.Rev()
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_UNPARK, Surface: boardpb.Surface_SURFACE_LEASE, Key: o.Key, Generation: l.Generation,
		Reason: "delay ended early"})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: l.Generation}
}
