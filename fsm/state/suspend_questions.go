package state

import (
	"slices"
	"strings"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
)

// A question is an item that a job posts for a person. No worker takes it, and people see it only while a job waits for it.
// So a question that its job has left behind would stay ready for ever, and hold up whoever waits for its queue to end.
// This file cancels such questions.

const abandonedReason = "cancelled by the board: its job has ended"

// isOfOpenQuestion tells whether a child, or an item of a wait, is a question that has no answer.
func (x *Txn) isOfOpenQuestion(a *boardpb.Awaited) bool {
	if a.Assignee == "" {
		return false
	}
	l := x.Lease(a.Item)
	return l.GetQuestion() && l.Pending()
}

// cancelQuestionsOf runs in the follow-up that has dropped a job's records of these questions. It leaves those of a job
// that starts afresh, which will most likely ask again: the items that come after a question must not run meanwhile.
func (x *Txn) cancelQuestionsOf(job string, questions []string) {
	if l := x.Lease(job); l.GetPosted() && !isDone(l) {
		return
	}
	slices.Sort(questions)
	for _, key := range slices.Compact(questions) {
		l := x.Lease(key)
		isNeededByItems := l.Dependents > 0 || x.FollowerCount(key) > 0
		if !isHeld(l) && !isNeededByItems && !x.hasJobFor(key) {
			x.cancelQuestion(l)
		}
	}
}

func (x *Txn) cancelQuestion(l *boardpb.Lease) {
	x.settling = false // unlike the other changes of a follow-up, this one has an event, and so a rev of its own
	next := x.CloneLease(l)
	next.State, next.Cancelled = boardpb.LeaseState_LEASE_STATE_PARKED, true
	next.EndedBy, next.Reason = boardpb.EndedBy_ENDED_BY_CANCELLED, abandonedReason
	next.FreeTMs, next.EndedTMs, next.EndedWallMs, next.Rev = 0, x.T(), x.Wall(), x.Rev()
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_CANCEL, Surface: boardpb.Surface_SURFACE_LEASE, Key: strings.Clone(l.Key),
		Generation: l.Generation, Cause: next.EndedBy, Reason: abandonedReason})
}

// hasJobFor tells whether a job still has an item as a child or in a wait.
func (x *Txn) hasJobFor(key string) (found bool) {
	eachPair(&x.b.suspend.waits.pairs, key+"\x00", func(_, id string) bool {
		x.s.budget.Spend(budget.Read)
		job, name, _ := strings.Cut(id, "\x00")
		found = x.Awaited(job, name, key) != nil
		return !found
	})
	return found
}
