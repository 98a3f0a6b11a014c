package state

import (
	"slices"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A question is an item that a job posts for a person. No worker takes it.
// So a question that its job has left behind would stay ready for ever, and hold up whoever waits for its queue to end.
// This file cancels such questions.

const abandonedReason = "cancelled by the board: its job has ended"

// isOfOpenQuestion tells whether a, a job's record of a child or of an awaited item, refers to a question without an answer.
func (x *Txn) isOfOpenQuestion(a *boardpb.Awaited) bool {
	if a.Assignee == "" {
		return false
	}
	l := x.Lease(a.Item)
	return l.GetQuestion() && l.Pending()
}

// cancelQuestionsOf cancels the questions of a job, unless somebody holds or still needs them. It runs in the follow-up f (the
// background work of later commits) that has dropped the job's records of them.
//
// If the job is not done but starts afresh, its questions stay. It will most likely ask them again, and cancelling them would let
// the items that come after them run meanwhile.
func (x *Txn) cancelQuestionsOf(f *boardpb.FollowUp, questions []string) {
	job := x.Lease(f.Key)
	isAnotherItem := f.PostedPos != 0 && f.PostedPos != job.GetPostedPos()
	if job.GetPosted() && !isDone(job) && !isAnotherItem {
		return
	}
	slices.Sort(questions)
	for _, key := range slices.Compact(questions) {
		l := x.Lease(key)
		isNeededByItems := l.Dependents > 0 || x.FollowerCount(key) > 0
		if !isHeld(l) && !isNeededByItems && !x.hasJobFor(key) {
			x.cancelUnheld(l, abandonedReason)
		}
	}
}

// cancelUnheld cancels, in the board's own name, an unfinished item that nobody holds.
func (x *Txn) cancelUnheld(l *boardpb.Lease, reason string) {
	// A follow-up normally runs in the mode "settling", in which it has no events and takes no rev. A cancellation needs both.
	x.settling = false
	next := x.CloneLease(l)
	next.State, next.Cancelled = boardpb.LeaseState_LEASE_STATE_PARKED, true
	next.EndedBy, next.Reason = boardpb.EndedBy_ENDED_BY_CANCELLED, reason
	next.FreeTMs, next.EndedTMs, next.EndedWallMs, next.Rev = 0, x.T(), x.Wall(), x.Rev()
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_CANCEL, Surface: boardpb.Surface_SURFACE_LEASE, Key: strings.Clone(l.Key),
		Generation: l.Generation, Cause: next.EndedBy, Reason: reason})
}

// hasJobFor tells whether a job still has an item as a child or in a wait.
func (x *Txn) hasJobFor(key string) (found bool) {
	eachPair(&x.b.suspend.waits.pairs, key+"\x00", func(_, id string) bool {
		if strings.HasPrefix(id, retiredPrefix) { // these come last
			return false
		}
		x.s.budget.Spend(limits.ReadWork)
		job, name, _ := strings.Cut(id, "\x00")
		a := x.Awaited(job, name, key)
		found = a != nil && !a.Retired
		return !found
	})
	return found
}
