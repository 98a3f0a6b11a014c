package steer

import (
	"cmp"
	"slices"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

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
		job := x.Lease(f.CauseItem)
		tree := &forgottenTree{x: x, job: f.CauseItem, rev: f.CauseRev, inputs: slices.Concat(job.GetNeeds(), job.GetAfter())}
		for _, entry := range f.Needs {
			p, _ := state.ParsePattern(entry)
			tree.spared = append(tree.spared, p)
		}
		stopped = w.run(tree)
	}
	x.PutTreeCursor(f, stopped)
}

// forgottenTree withdraws the items that a walk meets.
type forgottenTree struct {
	x   *state.Txn
	job string // it has forgotten them, and is never withdrawn itself
	rev uint64 // at which it did so
	// inputs is what that job needs or comes after. Those items and the ones that match spared stay, with their descendants.
	inputs []string
	spared []state.Pattern
	// changes and moves count only for this commit, which ends when either reaches its limit.
	changes, moves int
}

func (f *forgottenTree) enter(l *boardpb.Lease) stage {
	switch {
	case l.Key == f.job:
		return ofMarks
	case l.ChildOf == leaseinfo.Adopted: // a job has only taken it over, so it was not made from that job's work
		return leaving
	// The job could never run again without its inputs.
	case slices.Contains(f.inputs, l.Key), slices.ContainsFunc(f.spared, func(p state.Pattern) bool { return p.Match(l.Key) }):
		f.x.ReleaseChild(l.Key)
		return leaving
	}
	changes := weight(len(l.Needs) + len(l.After))
	if !hasEnded(l) {
		f.x.Budget().Spend(2 * limits.ChangeWork * changes)
		board.CancelItem(f.x, l, state.ForgottenReason)
	}
	if f.x.MarkForgotten(l.Key, f.job, f.rev) {
		f.changes += changes
	}
	return ofMarks
}

// takesOver leaves a shared child to the other job.
func (f *forgottenTree) takesOver(*boardpb.Lease) bool { return false }

func (f *forgottenTree) goesOn() bool {
	f.moves++
	f.x.Budget().Spend(limits.ReadWork)
	return f.changes < cmp.Or(f.x.Budget().StepItems, state.SteerPerStep) && f.moves < state.SteerScan
}
