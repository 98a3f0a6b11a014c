package steer

import (
	"cmp"
	"slices"

	"raftboard/fsm/board"
	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
)

const forgottenReason = "its parent went back to an earlier step, or started afresh"

// CancelForgotten advances the follow-up that makes a tree of forgotten children moot, and cancels the unfinished ones. It
// does as much as fits into one commit, in the board's own name. It stores in the follow-up how far it has got, and ends it when
// it has finished. The Txn must be new, and have no command.
func CancelForgotten(x *state.Txn, f *boardpb.FollowUp) {
	if x.AdvanceHandUp() {
		return
	}
	stopped := ""
	if root := x.Lease(f.Key); root.GetPosted() {
		x.Steer()
		w := newTreeWalk(x, root)
		w.resume(parseCursor(f.From))
		stopped = w.run(&forgottenTree{x: x, job: f.CauseItem, needs: x.Lease(f.CauseItem).GetNeeds()})
	}
	x.PutTreeCursor(f, stopped)
}

// forgottenTree withdraws the items that a walk meets.
type forgottenTree struct {
	x              *state.Txn
	job            string   // it has forgotten them
	needs          []string // of that job
	changes, moves int
}

func (f *forgottenTree) enter(l *boardpb.Lease) stage {
	switch {
	case l.Key == f.job:
		return ofMarks
	case l.ChildOf == leaseinfo.Adopted: // a job has only taken it over, so it was not made from that job's work
		return leaving
	case slices.Contains(f.needs, l.Key): // the job could never run again
		return leaving
	}
	changes := weight(len(l.Needs) + len(l.After))
	if !hasEnded(l) {
		f.x.Budget().Spend(2 * budget.Change * changes)
		board.CancelItem(f.x, l, forgottenReason)
	}
	if f.x.MarkForgotten(l.Key, f.job) {
		f.changes += changes
	}
	return ofMarks
}

// takesOver leaves a shared child to the other job.
func (f *forgottenTree) takesOver(*boardpb.Lease) bool { return false }

func (f *forgottenTree) goesOn() bool {
	f.moves++
	f.x.Budget().Spend(budget.Read)
	return f.changes < cmp.Or(f.x.Budget().StepItems, state.SteerPerStep) && f.moves < state.SteerScan
}
