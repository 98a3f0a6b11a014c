package steer

import (
	"cmp"

	"raftboard/fsm/board"
	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const forgottenReason = "its parent went back to an earlier step"

// CancelForgotten advances the follow-up that cancels a child which its job has forgotten, with all its unfinished descendants. It
// does as much as fits into one commit, in the board's own name. It stores in the follow-up how far it has got, and ends it when
// it has finished. The Txn must be new, and have no command.
func CancelForgotten(x *state.Txn, key string) {
	if x.AdvanceHandUp() {
		return
	}
	stopped := ""
	if root := x.Lease(key); root.GetPosted() {
		x.Steer()
		w := newTreeWalk(x, root)
		w.resume(parseCursor(x.CancelCursor(key)))
		stopped = w.run(&forgottenTree{x: x})
	}
	x.PutCancelCursor(key, stopped)
}

// forgottenTree cancels every item that a walk meets.
type forgottenTree struct {
	x              *state.Txn
	changes, moves int
}

func (f *forgottenTree) enter(l *boardpb.Lease) stage {
	if !hasEnded(l) {
		changes := weight(len(l.Needs) + len(l.After))
		f.changes += changes
		f.x.Budget().Spend(2 * budget.Change * changes)
		board.CancelItem(f.x, l, forgottenReason)
	}
	return ofMarks
}

func (f *forgottenTree) takesOver(*boardpb.Lease) bool {
	f.changes++
	return true
}

func (f *forgottenTree) goesOn() bool {
	f.moves++
	f.x.Budget().Spend(budget.Read)
	return f.changes < cmp.Or(f.x.Budget().StepItems, state.SteerPerStep) && f.moves < state.SteerScan
}
