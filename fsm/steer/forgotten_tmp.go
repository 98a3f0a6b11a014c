package steer

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// CancelForgotten cancels a child that its parent has forgotten.
func CancelForgotten(x *state.Txn, key string) (finished bool) {
	if l := x.Lease(key); l.GetPosted() && l.Status() != done && !l.Cancelled {
		x.As(&boardpb.Command{Board: x.BoardName(), Actor: &boardpb.Actor{Principal: "system"}}, func() { board.CancelItem(x, l, "its parent went back to an earlier step") })
	}
	return true
}
