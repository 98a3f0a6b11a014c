package state

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A job may wait for something that happens outside the board, such as a payment. Somebody then posts a "signal": an item that is
// done from the start. Until that post, the key is no item, and the wait "expects" it. Only a wait with a timeout does that, so a
// misspelt key cannot hold up a job for ever.

// expects tells whether a wait that names a key is to await it although it is no item.
func (x *Txn) expects(w *boardpb.JobWait, key string) bool {
	if signalsCountAsMissing(x) {
		return false
	}
	return w.UntilTMs > 0 && !x.Lease(key).GetPosted()
}

// noteExpected records an expected key as pending in w, which must be a copy. It tells whether the record had room.
func (x *Txn) noteExpected(w *boardpb.JobWait, key string, room *allowance) bool {
	x.s.budget.Spend(3 * limits.ReadWork)
	old := x.Awaited(w.Key, w.Name, key)
	a := x.newAwaited(w, key, awaitedPending)
	a.Expected = true
	a.PaidBytes = doneRecordsBytes(1, len(w.Key)+len(w.Name), key)
	if old != nil {
		// If the key has held a question, only the person who was asked can give this wait a result.
		a.Rev, a.Assignee = old.Rev, old.Assignee
	}
	if !room.payFor(old, a) {
		return false
	}
	if old.GetRound() == w.Round { // it was posted and removed again while the wait was gathering its items
		*countOf(w, old.Status)--
	}
	w.Pending++
	x.putAwaited(a)
	return true
}

// isStillExpected tells whether the record old of a wait expects an item l, which may be nil, that has not come yet.
func isStillExpected(w *boardpb.JobWait, old *boardpb.Awaited, l *boardpb.Lease) bool {
	return old.GetExpected() && old.Round == w.Round && !l.GetPosted()
}

// doneRevFor is the DoneRev in a wait's record of a done item. Only a wait for any of its items needs to know which came first.
func doneRevFor(w *boardpb.JobWait, l *boardpb.Lease) uint64 {
	if !w.Any {
		return 0
	}
	return lineage.StatusRev(l)
}

// IsAskedFor tells whether a job has a key on record as that of an item for somebody. The item itself may be gone.
func (x *Txn) IsAskedFor(key string) (asked bool) {
	eachPair(&x.b.suspend.waits.pairs, key+"\x00", func(_, id string) bool {
		x.s.budget.Spend(limits.ReadWork)
		job, name, _ := strings.Cut(id, "\x00")
		asked = x.Awaited(job, name, key).GetAssignee() != ""
		return !asked
	})
	return asked
}

// FirstResult returns the record of the item that answers a wait for any of its items. It is nil for another kind of wait, and for
// one that is not over or has no result. The records no longer change by then, so every run of the job gets the same item.
func (b *Board) FirstResult(w *boardpb.JobWait) (first *boardpb.Awaited) {
	if !w.Any || w.State != waitOver {
		return nil
	}
	b.AwaitedItems(w.Key, w.Name, "", func(a *boardpb.Awaited) bool {
		first = earlierResult(first, a)
		return true
	})
	return first
}

// earlierResult returns a if it has a result that came before that of first, which may be nil. Otherwise it returns first.
func earlierResult(first, a *boardpb.Awaited) *boardpb.Awaited {
	if a.Status == awaitedDone && (first == nil || a.DoneRev < first.DoneRev) {
		return a
	}
	return first
}

// cameTooLate tells whether a finished wait for any of its items has another item as its answer, so that the job never sees this one.
func (x *Txn) cameTooLate(w *boardpb.JobWait, item string) bool {
	first := x.firstResultOf(w)
	return first != nil && first.Item != item
}

// firstResultOf is Board.FirstResult for a finished wait, which may be nil.
func (x *Txn) firstResultOf(w *boardpb.JobWait) (first *boardpb.Awaited) {
	if w == nil || !leaseinfo.HasFirstResult(w) {
		return nil
	}
	x.eachAwaited(w.Key, w.Name, "", "", func(a *boardpb.Awaited) bool {
		x.s.budget.Spend(limits.KeyWork)
		first = earlierResult(first, a)
		return true
	})
	return first
}
