package state

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A job that has waited for results keeps its steps and waits when it is done. They link it with those results, and let it go on
// from the first wait that has changed, instead of paying for all its steps and children again. Its records are then "retired":
// they keep no item from being removed. When one of their items is removed, the job can no longer go on, and drops its steps.

// retiredPrefix goes before the id of a retired record's wait in the index of waits, so that an item's other waits come first.
const retiredPrefix = aboveAllKeys

// indexedWait is the id under which the index of waits has a record, which may be nil.
func indexedWait(wait string, a *boardpb.Awaited) string {
	if a.GetRetired() {
		return retiredPrefix + wait
	}
	return wait
}

// retire runs when a job is done. It tells whether the job keeps its steps and waits.
func (x *Txn) retire(l *boardpb.Lease) (keeps bool) {
	if x.JobWait(l.Key, "") == nil || !l.Posted || handsOnAnyResult(x) {
		return false
	}
	x.eachFinishedWait(l.Key, func(w *boardpb.JobWait) { keeps = keeps || w.AnsweredGeneration > 0 && w.Done+w.Failed > 0 })
	if keeps {
		x.editJob(l.Key, func(job *boardpb.JobWait) { job.Retired = true })
		x.advanceRetiring(&boardpb.FollowUp{Kind: retireLeft, Key: l.Key, PostedPos: l.PostedPos})
	}
	return keeps
}

// advanceRetiring retires the records of a job that is done, or brings back those of one that runs again. Like dropWaits, it
// cancels the questions that a done job has left open, and only in a follow-up.
func (x *Txn) advanceRetiring(f *boardpb.FollowUp) {
	job, room := x.JobWait(f.Key, ""), x.newAllowance()
	if job == nil {
		x.keepFollowUp(f, false)
		return
	}
	var questions []string
	visit := func(a *boardpb.Awaited) bool {
		x.s.budget.Spend(limits.KeyWork)
		if a.GetKey() != f.Key || a.Retired == job.Retired {
			return true
		}
		leavesQuestion := job.Retired && x.isOfOpenQuestion(a)
		room.isUsedUp = room.isUsedUp || leavesQuestion && !x.settling
		if !room.take() {
			return false
		}
		if leavesQuestion {
			x.s.budget.Spend(2 * changePrice(x.Lease(a.Item)))
			questions = append(questions, a.Item)
		}
		a = proto.CloneOf(a)
		a.Retired = job.Retired
		x.putAwaited(a)
		return true
	}
	next := ""
	if !x.settling { // the command that completes a job may have posted children too
		for _, ch := range awaitedTable.staged(x).list {
			visit(ch.v)
		}
	}
	if !room.isUsedUp {
		next = x.walkRecordsOf(f.Key, f.From, visit)
	}
	x.keepFollowUp(&boardpb.FollowUp{Kind: retireLeft, Key: f.Key, From: next, PostedPos: f.PostedPos}, room.isUsedUp)
	x.cancelQuestionsOf(f, questions)
}

// walkRecordsOf visits a job's records of children and awaited items as this Txn leaves them, from one id on. It returns the id
// for which each returned false, or "".
func (x *Txn) walkRecordsOf(key, from string, each func(*boardpb.Awaited) bool) (next string) {
	awaitedTable.on(x.b).index.Ascend(max(key+"\x00", from), func(id string, r *Record[*boardpb.Awaited]) bool {
		if r.newest().Key != key {
			return false
		}
		if a := x.Awaited(key, r.newest().Name, r.newest().Item); a != nil && !each(a) {
			next = id
		}
		return next == ""
	})
	return next
}

// dropUses drops the retired records of an item that is being removed, from one wait on.
func (x *Txn) dropUses(key, from string) {
	if x.b.suspend.waits.pairs.Len() == 0 || handsOnAnyResult(x) {
		return
	}
	room := x.newAllowance()
	next := x.walkKeys(&x.b.suspend.waits.pairs, key, max(retiredPrefix, from), func(id string) bool {
		if !room.take() {
			return false
		}
		parent, name, _ := strings.Cut(strings.TrimPrefix(id, retiredPrefix), "\x00")
		if a := x.Awaited(parent, name, key); a != nil {
			x.handOverToParent(a)
			x.storeAwaited(awaitedID(parent, name, key), nil)
			// The mark of a child, which has no name, would have come first. Without a record, this loss would pass for that of a child.
			if name != "" {
				x.ensureRunCounts(x.Lease(parent))
				x.noteLostItem(a)
			}
			x.loseSteps(parent)
		}
		return true
	})
	x.keepFollowUp(&boardpb.FollowUp{Kind: usesLeft, Key: key, From: next}, next != "")
}

// noteLostItem marks the wait of a record that has been dropped. A fork could no longer tell from that record that the wait is outdated.
func (x *Txn) noteLostItem(a *boardpb.Awaited) {
	w := x.JobWait(a.Key, a.Name)
	if !isAnswered(w) {
		return
	}
	if losesCause := w.Outdated && a.Withdrawn && w.InputWithdrawnRev == 0; losesCause || !w.Lost {
		w = proto.CloneOf(w)
		if w.Lost = true; losesCause {
			w.InputWithdrawnRev = x.Lease(a.Key).GetLineage().GetOutdatedRev()
		}
		x.putJobWait(w)
	}
}

// hasLostLinkTo tells whether a done job can rest on an item only through another one, which it had waited for and which is gone.
func (x *Txn) hasLostLinkTo(job, item string) bool {
	isLost := x.HasLostSteps(job)
	if isLost {
		x.eachAnswerWith(job, item, func(*boardpb.JobWait, *boardpb.Awaited) { isLost = false })
	}
	return isLost
}

// outdateLostWork runs when a withdrawal reaches a done job through a removed item. That item was one of its inputs, or in one of the
// waits that have lost an item. So it outdates the work from there on, even if a later wait is outdated already.
func (x *Txn) outdateLostWork(l *boardpb.Lease, by string, cause withdrawal) {
	if handsOnAnyResult(x) || l.Key == cause.ownItem || x.JobWait(l.Key, "") == nil {
		return
	}
	cause.rev = cmp.Or(cause.rev, x.Head())
	if len(l.Needs)+len(l.After) > 0 && !x.hasSoundSources(l) {
		x.outdateAllWork(l.Key, cause.rev)
	}
	x.eachFinishedWait(l.Key, func(w *boardpb.JobWait) {
		if w.Lost && w.InputWithdrawnRev == 0 {
			w = proto.CloneOf(w)
			w.Outdated, w.InputWithdrawnRev = true, cause.rev
			x.putJobWait(w)
			x.editJob(l.Key, func(job *boardpb.JobWait) { job.OutdatedBy = cmp.Or(job.OutdatedBy, strings.Clone(by)) })
		}
	})
	x.outdateChildren(l, cause)
}

// loseSteps drops the steps of a done job that can no longer go on from them. Its other records still link it with their items.
func (x *Txn) loseSteps(key string) {
	if job := x.JobWait(key, ""); job != nil && !job.Lost {
		x.editJob(key, func(job *boardpb.JobWait) { job.Lost = true })
		x.dropSteps(&boardpb.FollowUp{Kind: stepsLeft, Key: key, Made: &boardpb.Previous{Generation: x.Lease(key).GetGeneration()}})
	}
}

// HasLostSteps tells whether a done job would have to start afresh, and pay for all its children again, if it were redone.
func (x *Txn) HasLostSteps(key string) bool { return x.JobWait(key, "").GetLost() }

// eachAwaitedResult visits up to limit results that a job has got from its waits and has not withdrawn itself. It tells whether
// those were all.
func (x *Txn) eachAwaitedResult(key string, limit int, each func(ref string)) (all bool) {
	if x.JobWait(key, "") == nil || handsOnAnyResult(x) {
		return true
	}
	afterChildren := key + "\x00\x01"
	var first *boardpb.Awaited // a wait for any of its items hands on only this one
	return x.walkRecordsOf(key, afterChildren, func(a *boardpb.Awaited) bool {
		x.s.budget.Spend(limits.ReadWork)
		w := x.JobWait(key, a.Name)
		if first.GetName() != a.Name {
			first = x.firstResultOf(w)
		}
		cameTooLate := first != nil && first.Item != a.Item
		wasUsed := isAnswered(w) && a.ResultRef != "" && !cameTooLate
		isKept := a.Withdrawn && !w.Outdated // the job has withdrawn the result itself, or somebody has accepted the job since
		if wasUsed && !isKept && limit > 0 {
			each(a.ResultRef)
		}
		limit--
		return limit >= 0
	}) == ""
}
