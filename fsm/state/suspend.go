package state

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A job may wait for other items or for the clock. Its item is then suspended: nobody holds it or can claim it until the
// wait is over, and the job then runs again. This file begins, ends and drops such waits. suspend_records.go has their records.
//
// A wait is active exactly while it keeps its item from being claimed. Whatever else happens to that item, such as a cancel or a
// fork, only interrupts the wait. That is always safe: the job runs from the top, asks again, and the board then looks at all
// items of the wait anew.
//
// Work that is too large for one commit is left to a follow-up: a stored record that tells later commits what remains to do.

const (
	waitInterrupted = boardpb.JobWait_STATE_UNSPECIFIED
	waitGathering   = boardpb.JobWait_STATE_GATHERING
	waitWaiting     = boardpb.JobWait_STATE_WAITING
	waitOver        = boardpb.JobWait_STATE_OVER
)

func isActiveWait(w *boardpb.JobWait) bool {
	return w.GetState() == waitGathering || w.GetState() == waitWaiting
}

// BeginWait begins a wait for the job of a held item, or resumes a wait that was interrupted. Unless the wait that it returns is
// over, the caller must suspend the item or discard the Txn. itemsSum is a hash of o.Items.
func (x *Txn) BeginWait(l *boardpb.Lease, o *boardpb.WaitFor, itemsSum []byte) *boardpb.JobWait {
	w := proto.CloneOf(x.JobWait(l.Key, o.Name))
	if w == nil {
		w = &boardpb.JobWait{Key: strings.Clone(l.Key), Name: o.Name, Generation: l.Generation, Rev: x.Head(), WallMs: x.Wall(),
			BeganPos: x.NextQueuePos(), ItemsSum: itemsSum, Sleep: o.Sleep, Any: o.Any}
	}
	if w.UntilTMs == 0 && o.TimeoutMs != nil {
		w.UntilTMs = max(1, x.T()+*o.TimeoutMs)
	}
	w.State = waitGathering // the board has yet to find the items of the wait
	w.Round++
	w.Pending, w.Done, w.Failed, w.Doubtful = 0, 0, 0, 0
	w.Patterns, w.OfChildren, w.Circle = nil, 0, nil
	var keys []string
	for _, item := range o.Items {
		if !strings.Contains(item, "*") {
			keys = append(keys, item)
			continue
		}
		if x.hasChildMatching(l.Key, item) {
			w.OfChildren |= 1 << len(w.Patterns) // one bit for each pattern
		}
		w.Patterns = append(w.Patterns, item)
	}
	x.ensureJobRecord(l)
	w.TimesGoneOn = x.JobWait(l.Key, "").TimesGoneOn
	// Find the items of the wait. In this kind of follow-up, Needs lists the keys that have yet to be looked at.
	x.gather(w, &boardpb.FollowUp{Kind: gatherLeft, Key: w.Key, Needs: keys})
	return w
}

// eachFinishedWait visits the waits of a job that were there before this Txn, and are over.
func (x *Txn) eachFinishedWait(key string, each func(*boardpb.JobWait)) {
	jobWaitTable.on(x.b).index.Ascend(key+"\x00", func(_ string, r *Record[*boardpb.JobWait]) bool {
		if r.newest().Key != key {
			return false
		}
		x.s.budget.Spend(limits.ReadWork)
		if w := x.JobWait(key, r.newest().Name); w.GetState() == waitOver {
			each(w)
		}
		return true
	})
}

// UnreadWaits counts the waits of a job that are over, and whose answer no attempt has got.
func (x *Txn) UnreadWaits(key string) (count int) {
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		if w.AnsweredGeneration == 0 {
			count++
		}
	})
	return count
}

// ensureJobRecord makes the JobWait without a name, which holds what all waits of a job have in common.
func (x *Txn) ensureJobRecord(l *boardpb.Lease) {
	if x.JobWait(l.Key, "") == nil {
		x.putJobWait(&boardpb.JobWait{Key: strings.Clone(l.Key), Generation: l.Generation, Rev: x.Head(), InputsRev: lineage.StatusRev(l)})
	}
}

// settleWait stores a changed copy of a wait. If nothing is left to wait for, it ends the wait and wakes the item.
func (x *Txn) settleWait(w *boardpb.JobWait) {
	timeIsUp := w.UntilTMs > 0 && w.UntilTMs <= x.T()
	allEnded := w.Pending == 0 && !w.Sleep
	waitsInCircle := len(w.Circle) > 0
	hasAnswer := timeIsUp || allEnded || leaseinfo.HasFirstResult(w) || waitsInCircle
	if w.State != waitWaiting || !hasAnswer {
		x.putJobWait(w)
		return
	}
	l := x.Lease(w.Key)
	w.State, w.OverRev = waitOver, x.Rev()
	x.noteDoubtsOf(w)
	// If the item is still held, its job simply goes on. No grant follows that would take the next rev, so the wait ends at the
	// current one.
	if isHeld(l) {
		w.OverRev = x.Head()
	}
	x.putJobWait(w)
	x.wake(w.Key)
}

// wake puts an item whose wait is no longer active back into the queue, unless its job is still running.
func (x *Txn) wake(key string) {
	if l := x.Lease(key); !isHeld(l) {
		x.s.budget.Spend(2 * changePrice(l))
		// Staging the item unchanged is enough, because followOwnWait then looks at its wait.
		x.PutLease(CloneLease(l))
	}
}

// followOwnWait keeps an item that is about to be staged consistent with its wait. It interrupts or adjusts the wait, and
// wakes the item once the wait is no longer active.
func (x *Txn) followOwnWait(old, l *boardpb.Lease) {
	if l.Wait == "" {
		// The item had ended and is pending again, as after a retry.
		if !isEmpty(x, jobWaitTable) && cameBack(old, l) {
			x.reopenFailedWaits(l.Key)
		}
		return
	}
	w := x.JobWait(l.Key, l.Wait)
	leavesQueue := !l.Posted || l.State != boardpb.LeaseState_LEASE_STATE_FREE
	// While an item waits, its FreeTMs is the timeout of the wait.
	timeHasMoved := old.GetWait() != "" && old.FreeTMs != l.FreeTMs
	if isActiveWait(w) && (leavesQueue || timeHasMoved) {
		w = proto.CloneOf(w)
		if leavesQueue {
			w.State = waitInterrupted
		} else {
			x.moveTimeout(w, l.FreeTMs)
		}
		x.putJobWait(w)
	}
	if isActiveWait(w) {
		return
	}
	l.Wait, l.Sleeping = "", false
	if !timeHasMoved {
		l.FreeTMs = 0
	}
}

// moveTimeout sets the timeout of a wait to freeTMs, the new end of its item's delay. 0 means that the delay has ended, and a
// wait that has found all its items is then over.
func (x *Txn) moveTimeout(w *boardpb.JobWait, freeTMs int64) {
	w.UntilTMs = cmp.Or(freeTMs, x.T(), 1)
	if freeTMs == 0 && w.State == waitWaiting {
		w.State, w.OverRev = waitOver, x.Rev()
		x.noteDoubtsOf(w)
	}
}

// noteFirstAssignee remembers an item's original assignee when an edit replaces it. A wait that begins later can then tell who
// was asked.
func (x *Txn) noteFirstAssignee(old, l *boardpb.Lease) {
	if old.GetAssignee() != l.Assignee && l.Posted && !lacksJobWaits(x) {
		l.FirstAssignee = cmp.Or(l.FirstAssignee, old.GetAssignee())
	}
}

// CameDuringWaits tells whether an item was posted after a job with waits had begun, as the job's own children are. Such an item
// must not count as a new input of the job, or the job could start afresh after every wait.
func (x *Txn) CameDuringWaits(job, item *boardpb.Lease) bool {
	w := x.JobWait(job.Key, "")
	return w != nil && item.PostedPos > job.PostedPos && x.HeaderAt(item.Key, item.PostedVersion).GetRev() > w.InputsRev
}

// forgetWaits drops the waits of an item, and its records of its children.
func (x *Txn) forgetWaits(l *boardpb.Lease) {
	if x.JobWait(l.Key, "") == nil {
		return
	}
	f := &boardpb.FollowUp{Kind: waitsLeft, Key: l.Key, Made: &boardpb.Previous{Generation: l.Generation}}
	if !ItemsInheritByKey(x) {
		f.PostedPos = l.PostedPos
	}
	x.dropWaits(f)
}

// dropsWaitsOf tells whether a follow-up is dropping an item's waits of this lease generation. Their records may still be stored,
// but no longer count.
func (x *Txn) dropsWaitsOf(key string, generation uint64) bool {
	return generation <= x.followUp(waitsLeft, key).GetMade().GetGeneration()
}

// dropWaits drops the records of an item's waits and children, up to the lease generation in f.Made. It leaves a follow-up for
// those that this commit has no time for.
func (x *Txn) dropWaits(f *boardpb.FollowUp) {
	room := x.newAllowance()
	isOldGeneration := func(generation uint64) bool { return generation <= f.Made.GetGeneration() }
	// First drop the records of awaited items, both staged and stored, and then the waits themselves.
	for _, ch := range awaitedTable.staged(x).list {
		if ch.v.GetKey() == f.Key && isOldGeneration(ch.v.Generation) {
			x.storeAwaited(ch.key, nil)
		}
	}
	var questions []string
	awaitedTable.on(x.b).index.Ascend(f.Key+"\x00", func(id string, r *Record[*boardpb.Awaited]) bool {
		a := r.newest()
		if a.Key != f.Key {
			return false
		}
		if !isOldGeneration(a.Generation) {
			return true
		}
		if x.isOfOpenQuestion(a) && !x.settling {
			// The record is of an unanswered question to a person. Cancelling that may change the job's own item, which the
			// caller is about to overwrite. So stop here, and leave it to the follow-up, in which x.settling is true.
			room.isUsedUp = true
		}
		if !room.take() {
			return false
		}
		if x.isOfOpenQuestion(a) {
			x.s.budget.Spend(2 * changePrice(x.Lease(a.Item)))
			questions = append(questions, a.Item)
		}
		x.storeAwaited(id, nil)
		return true
	})
	jobWaitTable.on(x.b).index.Ascend(f.Key+"\x00", func(id string, r *Record[*boardpb.JobWait]) bool {
		w := r.newest()
		if w.Key == f.Key && isOldGeneration(w.Generation) && room.take() {
			x.storeJobWait(id, nil)
		}
		return w.Key == f.Key && !room.isUsedUp
	})
	x.keepFollowUp(&boardpb.FollowUp{Kind: waitsLeft, Key: f.Key, Made: f.Made, PostedPos: f.PostedPos}, room.isUsedUp)
	x.cancelQuestionsOf(f, questions)
}

// allowance says how many records a walk may handle in this commit. The walk gets a few even if the work budget of the log entry
// is spent, because no claim on the board is served until all follow-ups are done.
type allowance struct {
	x        *Txn
	free     int  // how many more records it allows regardless of the work budget; it goes below 0
	isUsedUp bool // the walk must go on in a later commit; once set, it stays

	// Room that is set aside for the records of the walk, and counts among the board's live bytes. Only tellWaitsFrom sets any aside. What
	// is left at the end of a commit is released, or goes on in FollowUp.OwedBytes.
	owedBytes uint64
}

const recordsAtOnce = 4

func (x *Txn) newAllowance() *allowance {
	return &allowance{x: x, free: cmp.Or(x.s.budget.StepItems, recordsAtOnce)}
}

// take tells whether the walk may handle one more record.
func (a *allowance) take() bool {
	a.free--
	if !a.isUsedUp && a.free < 0 {
		a.isUsedUp = a.x.s.budget.Spent()
	}
	return !a.isUsedUp
}

// keepFollowUp stores a follow-up that has work left, or else ends it if it was stored.
func (x *Txn) keepFollowUp(f *boardpb.FollowUp, hasWorkLeft bool) {
	if hasWorkLeft {
		x.putFollowUp(f)
	} else if x.followUp(f.Kind, f.Key) != nil {
		x.endFollowUp(f)
	}
}
