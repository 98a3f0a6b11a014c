package state

import (
	"strings"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
)

// No worker takes a question, and people see it only while a job waits for it. So one that its job has left behind
// would stay ready for ever, and hold up whoever waits for its queue to end.

const abandonedReason = "cancelled by the board: the job that asked has ended or started afresh"

// isOwnOpenQuestion tells the record of a wait for an unanswered question that the same job has asked.
// A question that the job never waited for may be meant for a later job.
func (x *Txn) isOwnOpenQuestion(a *boardpb.Awaited) bool {
	if a.Name == "" || a.Assignee == "" {
		return false
	}
	l := x.Lease(a.Item)
	return l.GetQuestion() && l.Pending() && l.ChildOf == leaseinfo.ParentSum(a.Key)
}

// cancelAbandonedQuestion runs in the follow-up that has dropped a wait for the question.
func (x *Txn) cancelAbandonedQuestion(key string) {
	l := x.Lease(key)
	hasOtherUse := l.Dependents > 0 || x.FollowerCount(key) > 0 || x.hasJobFor(key)
	if l.State != boardpb.LeaseState_LEASE_STATE_FREE || hasOtherUse {
		return
	}
	x.settling = false // unlike the other changes of a follow-up, this one has an event, and so a rev of its own
	next := x.CloneLease(l)
	next.State, next.Cancelled = boardpb.LeaseState_LEASE_STATE_PARKED, true
	next.EndedBy, next.Reason = boardpb.EndedBy_ENDED_BY_CANCELLED, abandonedReason
	next.FreeTMs, next.EndedTMs, next.EndedWallMs, next.Rev = 0, x.T(), x.Wall(), x.Rev()
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_CANCEL, Surface: boardpb.Surface_SURFACE_LEASE, Key: strings.Clone(key),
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

// questionScan bounds HasOpenQuestion, because each commit may ask.
const questionScan = 256

// HasOpenQuestion tells whether a pattern has a ready item with an assignee that a job is waiting for. If too many
// others are in the way it says yes, because a needless notice does less harm than a lost one.
func (x *Txn) HasOpenQuestion(p Pattern) (found bool) {
	left := questionScan
	eachPair(&x.b.suspend.asked.pairs, p.Prefix(), func(key, id string) bool {
		x.s.budget.Spend(2 * budget.Read)
		job, name, _ := strings.Cut(id, "\x00")
		name, _, _ = strings.Cut(name, "\x00")
		isAwaited := p.Match(key) && isReady(x.Lease(key)) && isActiveWait(x.JobWait(job, name))
		left--
		found = isAwaited || left == 0
		return !found
	})
	return found
}
