package state

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A child's input is a copy of what its job has worked out. While that work is outdated, so is the child: it does not start, and its
// result is not handed on. It then has the mark OutdatedJob. If the job is redone, it forgets the child (see suspend_forgotten.go).
// If it is accepted, the mark goes. A follow-up of the kind childrenLeft makes the marks of one job's children agree with the job,
// and each changed child leaves such a follow-up in turn.

const childrenLeft = boardpb.FollowUp_KIND_CHILDREN

// allWork is the cut before a job's first step.
func allWork() cut { return cut{pos: 1, rev: 1} }

// hasRun tells whether the marks in an item's gaps are about its result, or about an attempt that may yet make one.
func hasRun(l *boardpb.Lease) bool { return isDone(l) || isHeld(l) }

// isOnlyInvalidated tells whether an item's result is marked as wrong, while all that it was made from may still stand.
func isOnlyInvalidated(l *boardpb.Lease) bool {
	return lineage.StandingOf(l) == lineage.Invalidated && lineage.OutdatedBy(l) == l.Key
}

// recheckChildren leaves that follow-up, which the caller has begun to fill in. One for a withdrawal has a CauseRev. Any other may
// take marks away, and so looks at all children. Its CauseItem is then the job that somebody has accepted.
func (x *Txn) recheckChildren(job *boardpb.Lease, f *boardpb.FollowUp) {
	if !x.HasChildren(job) {
		return
	}
	f.Kind, f.Key, f.CauseItem, f.Recheck = childrenLeft, job.Key, strings.Clone(f.CauseItem), f.CauseRev == 0
	if begun := x.followUp(childrenLeft, job.Key); begun != nil {
		if f.Recheck && begun.Recheck {
			f.CauseItem = cmp.Or(begun.CauseItem, f.CauseItem)
		} else if begun.CauseItem != f.CauseItem {
			f.CauseItem = ""
		}
		f.Recheck, f.CauseRev = f.Recheck || begun.Recheck, cmp.Or(begun.CauseRev, f.CauseRev)
	}
	x.putFollowUp(f)
}

func (x *Txn) outdateChildren(job *boardpb.Lease, w withdrawal) {
	x.recheckChildren(job, &boardpb.FollowUp{CauseRev: cmp.Or(w.rev, x.Head()), CauseItem: w.ownItem})
}

// restoreMarksOfChildren runs for the items of a board whose children may lack their marks: a fork, or one of an older level.
func (x *Txn) restoreMarksOfChildren(job *boardpb.Lease) {
	if x.hasLostCauseOfMark(job) { // only the children's own marks still say which of them were made from it
		return
	}
	if from, _ := x.outdatedWork(job); from != (cut{}) {
		x.recheckChildren(job, &boardpb.FollowUp{})
	}
}

// hasLostCauseOfMark tells whether an item has a mark that neither its waits nor its inputs explain. That happens in a fork of the
// past, because waits have no history, and the job may have been redone or accepted since.
func (x *Txn) hasLostCauseOfMark(l *boardpb.Lease) bool {
	job := x.JobWait(l.Key, "")
	switch {
	case lineage.OutdatedBy(l) == "", inputOutdatedBy(l) != "", job.GetOutdatedBy() != "", job.GetInputWithdrawnRev() > 0:
		return false
	case job == nil:
		return x.hasSoundSources(l)
	}
	return !x.hasWithdrawnInput(l, job.InputsRev)
}

// tellChildren runs when an item has changed from old to l.
func (x *Txn) tellChildren(old, l *boardpb.Lease) {
	if l.Lineage == nil && old.GetLineage() == nil {
		return
	}
	was, is := inputOutdatedBy(old), inputOutdatedBy(l)
	switch {
	case lineage.IsForgotten(old), lineage.IsForgotten(l): // its children are forgotten with it
	case is != was && is == "":
		x.recheckChildren(l, &boardpb.FollowUp{CauseItem: x.withdrawer})
	case is != was, lineage.OutdatedBy(l) != "" && lineage.OutdatedBy(l) != lineage.OutdatedBy(old):
		w := withdrawal{rev: l.Lineage.OutdatedRev, ownItem: x.withdrawer}
		if isOnlyInvalidated(old) { // OutdatedRev is that of the invalidation, which did not concern the children
			w.rev = x.changeRev()
		}
		x.outdateChildren(l, w)
	}
}

// inputOutdatedBy is the mark that an item, which may be nil, hands to all its children because its own input does not stand.
func inputOutdatedBy(l *boardpb.Lease) string {
	switch v := l.GetLineage(); {
	case v == nil, v.SentCauseBack:
		return ""
	case v.OutdatedJob != "":
		return v.OutdatedJob
	case v.Withdrawn == inputWithdrawn, v.Withdrawn == causeWithdrawn, lineage.CauseIsOutdated(v):
		return l.Key
	}
	return ""
}

// outdatedWork returns the place from which the work of a job is outdated, or the zero value, and the mark for the children
// that it has posted since. If it finds that all work is outdated, it notes that, because a later mark may hide the reason.
func (x *Txn) outdatedWork(l *boardpb.Lease) (from cut, mark string) {
	if by := inputOutdatedBy(l); by != "" {
		return allWork(), by
	}
	job, by := x.JobWait(l.Key, ""), lineage.OutdatedBy(l)
	hasOutdatedAttempt := by != "" && hasRun(l)
	switch {
	case job.GetInputWithdrawnRev() > 0:
		return allWork(), l.Key
	case job.GetOutdatedBy() != "":
		return x.firstOutdatedAnswer(l.Key), l.Key
	case !hasOutdatedAttempt, isOnlyInvalidated(l), l.Lineage.SentCauseBack:
		return cut{}, ""
	}
	// No wait says where the withdrawal came in. Only an item with other inputs has all its work in doubt.
	hasOnlyWaits := job != nil && by != l.Key && len(l.Needs)+len(l.After) == 0
	if hasOnlyWaits {
		x.eachFinishedWait(l.Key, func(w *boardpb.JobWait) { from = from.orEarlier(cutAtAnswer(w)) })
		return from, l.Key
	}
	x.outdateAllWork(l.Key, l.Lineage.OutdatedRev)
	return allWork(), l.Key
}

// outdateAllWork notes that each step and child of a job may rest on something that was withdrawn at a rev.
func (x *Txn) outdateAllWork(key string, rev uint64) {
	x.editJob(key, func(job *boardpb.JobWait) { job.InputWithdrawnRev = cmp.Or(job.InputWithdrawnRev, rev, x.Head()) })
}

// noteWithdrawnInput runs for each item that needs, or comes after, a result that is no longer good. A job with children may be in
// any status by then, and the result need not have been among its inputs.
func (x *Txn) noteWithdrawnInput(key string, w withdrawal) {
	if handsOnAnyResult(x) || key == w.ownItem {
		return
	}
	job := x.JobWait(key, "")
	if job == nil || job.InputWithdrawnRev > 0 {
		return
	}
	l := x.Lease(key)
	isGood := lineage.OutdatedBy(l) == "" && hasRun(l)
	if isGood || !x.HasChildren(l) || !x.hasWithdrawnInput(l, job.InputsRev) {
		return
	}
	x.outdateAllWork(key, w.rev)
	x.outdateChildren(l, w)
	if isQueued(l) {
		x.wake(key) // the gate decides
	}
}

// hasWithdrawnInput tells whether an item that a job began with at a rev has changed since, or is no longer good.
func (x *Txn) hasWithdrawnInput(l *boardpb.Lease, inputsRev uint64) (found bool) {
	for _, entry := range slices.Concat(l.Needs, l.After) {
		p, _ := ParsePattern(entry)
		x.OutdatedKeys(p.Prefix(), func(key string, _ boardpb.ItemStatus) bool {
			x.s.budget.Spend(limits.ReadWork)
			if item := x.Lease(key); p.Match(key) && isDone(item) {
				found = item.Lineage.GetOutdatedRev() >= inputsRev && x.StartedFrom(l, item)
			}
			return !found && !p.Literal() && strings.HasPrefix(key, p.Prefix())
		})
		if found {
			return true
		}
	}
	return x.inputsChangedAfter(l, inputsRev)
}

// noteChildren keeps the flag HasChildren of an item that is about to be staged. With it, the withdrawal of a result finds a parked
// or cancelled job that came after that result.
func (x *Txn) noteChildren(l *boardpb.Lease) {
	isSetAside := l.State == boardpb.LeaseState_LEASE_STATE_PARKED && len(l.After) > 0
	if has := isSetAside && x.HasChildren(l); has != l.Lineage.GetHasChildren() {
		lineage.Change(l, func(v *boardpb.Lineage) { v.HasChildren = has })
	}
}

func (x *Txn) advanceChildren(f *boardpb.FollowUp) {
	x.s.budget.Spend(limits.ChangeWork)
	job, room := x.Lease(f.Key), x.newAllowance()
	if !job.GetPosted() {
		x.endFollowUp(f)
		return
	}
	from, mark := x.outdatedWork(job)
	start := ""
	if at := x.ChildAt(f.PostedPos); at != nil {
		start = entryByParent(parentLinkOf(at), at.PostedPos)
	} else if !f.Recheck && !x.JobWait(job.Key, "").GetHasOlderChild() { // a wait for 100,000 children costs only those after it
		start = entryByParent(linkTo(job), from.pos)
	}
	rest := &boardpb.FollowUp{Kind: childrenLeft, Key: f.Key, Recheck: f.Recheck, CauseRev: f.CauseRev, CauseItem: f.CauseItem}
	if f.Recheck || from != (cut{}) {
		x.eachLinked(linkTo(job), start, func(key string) bool {
			x.s.budget.Spend(2 * limits.ReadWork)
			child := x.Lease(key)
			if !room.take() {
				rest.PostedPos = child.PostedPos
			} else if x.isMadeFrom(job, child, from) {
				x.outdateChild(child, mark, withdrawalOf(f))
			} else {
				x.releaseChild(child, f.CauseItem)
			}
			return !room.isUsedUp
		})
	}
	if x.followUp(childrenLeft, f.Key) == f { // otherwise a change has begun it anew
		x.keepFollowUp(rest, room.isUsedUp)
	}
}

// isMadeFrom tells whether a job has posted a child from a cut on. A child that the job needs is left out, or neither could run.
func (x *Txn) isMadeFrom(job, child *boardpb.Lease, from cut) bool {
	x.s.budget.Spend((len(job.Needs) + len(job.After)) / limits.ReadWork)
	isInput := slices.Contains(job.Needs, child.Key) || slices.Contains(job.After, child.Key)
	if from == (cut{}) || child.ChildOf == leaseinfo.Adopted || isInput {
		return false
	}
	if mark := x.Awaited(job.Key, "", child.Key); mark != nil {
		return from.takes(mark.Pos, mark.Rev)
	}
	return from.takes(child.PostedPos, 0)
}

// outdateChild gives a child the mark of an outdated job, unless somebody has accepted the child since the withdrawal.
func (x *Txn) outdateChild(l *boardpb.Lease, job string, w withdrawal) {
	v := l.Lineage
	isExempt := l.Key == w.ownItem || isDone(l) && v.GetAcceptedRev() > w.rev
	if isExempt || v.GetOutdatedJob() == job || v.GetWithdrawn() == causeWithdrawn {
		return
	}
	x.s.budget.Spend(2 * changePrice(l))
	w.rev = cmp.Or(w.rev, x.Head())
	passesOn := x.mayHaveUnmarkedUsers(l)
	l = CloneLease(l)
	lineage.Change(l, func(v *boardpb.Lineage) {
		switch {
		case v.OutdatedJob != "" && v.Gaps.OutdatedBy == v.OutdatedJob: // another ancestor has become the one to redo or accept
			v.Gaps.OutdatedBy = job
		case v.Gaps.OutdatedBy == "", !hasRun(l):
			v.Gaps.OutdatedBy, v.OutdatedRev = job, w.rev
		}
		v.OutdatedJob = job
	})
	x.putWithdrawn(l, w)
	if passesOn {
		x.outdate(l, w)
	}
}

// ReleaseChild takes the mark of an outdated job away from a child that its job has spared, or that another job has taken over.
func (x *Txn) ReleaseChild(key string) { x.releaseChild(x.Lease(key), "") }

// releaseChild takes the mark of an outdated job away. A child that has run stays outdated if the mark may have hidden another
// withdrawal. If somebody has accepted a job, accepted is its key. That job keeps its answers all the same.
func (x *Txn) releaseChild(l *boardpb.Lease, accepted string) {
	if l.Lineage.GetOutdatedJob() == "" {
		return
	}
	x.s.budget.Spend(2 * changePrice(l))
	staysOutdated := hasRun(l) && !x.hasSoundInputs(l)
	// Its own job may have started from a sibling that was outdated with it.
	own := x.JobWait(l.Key, "")
	mayRestOnSibling := own.GetInputWithdrawnRev() > 0 && !own.Spoiled && !staysOutdated
	if mayRestOnSibling && x.hasNamedInputs(l) && !x.hasWithdrawnInput(l, own.InputsRev) {
		x.editJob(l.Key, func(job *boardpb.JobWait) { job.InputWithdrawnRev = 0 })
	}
	staysOutdated = staysOutdated || hasRun(l) && x.JobWait(l.Key, "").GetInputWithdrawnRev() > 0
	l = CloneLease(l)
	lineage.Change(l, func(v *boardpb.Lineage) {
		if v.OutdatedJob = ""; !staysOutdated {
			v.Gaps.OutdatedBy, v.OutdatedRev = "", 0
		}
	})
	if !isDone(l) || !staysOutdated {
		l.Rev = max(l.Rev, x.PendingRev()) // a fork of an earlier rev must still have the mark; this commit may take no rev
	}
	if lineage.StandingOf(l) == lineage.Good {
		lineage.Change(l, func(v *boardpb.Lineage) { v.AcceptedRev = l.Rev })
	}
	outer := x.withdrawer
	x.withdrawer = accepted
	x.PutLease(l)
	if lineage.StandingOf(l) == lineage.Outdated {
		x.KeepAnswers(accepted, l.Key)
		x.tellWaitsLater(l.Key)
	}
	x.withdrawer = outer
}

// hasSoundInputs tells whether nothing but its job's work can have made a child outdated. Siblings are released in the order of
// their posts, so those that it needs come first.
func (x *Txn) hasSoundInputs(l *boardpb.Lease) bool {
	own := x.JobWait(l.Key, "")
	hasSoundWork := own.GetOutdatedBy() == "" && !own.GetSpoiled() && !own.GetLost()
	return hasSoundWork && l.Lineage.Withdrawn == 0 && lineage.OutdatedBy(l) != l.Key && x.hasSoundSources(l)
}

// hasSoundSources tells whether each source of an item still has the good result that the item began with. A pattern never counts as sound.
func (x *Txn) hasSoundSources(l *boardpb.Lease) bool {
	for source := range lineage.Sources(l) {
		x.s.budget.Spend(limits.ReadWork)
		if source.IsPattern() {
			return false
		}
		item := x.itemOf(l, source)
		if lineage.StandingOf(item) != lineage.Good || leaseinfo.SinceGrant(l, item.EndedWallMs, item.EndedTMs) {
			return false
		}
	}
	return true
}

// hasNamedInputs tells whether an item names each of its inputs by key, and all are on the board. A removed one may have been withdrawn.
func (x *Txn) hasNamedInputs(l *boardpb.Lease) bool {
	for source := range lineage.Sources(l) {
		x.s.budget.Spend(limits.ReadWork)
		if source.IsPattern() || x.itemOf(l, source) == nil {
			return false
		}
	}
	return true
}

// mayLackOwnMark tells whether an item has no mark, or may have only one that an accept of its job takes away.
func mayLackOwnMark(l *boardpb.Lease) bool {
	return lineage.OutdatedBy(l) == "" || l.Lineage.OutdatedJob != ""
}

// isOutdatedWithJob tells whether the result that a job has got from its child is outdated only as a part of the job's own work.
// The wait then stays as it is, because the job will either forget it or be accepted.
func (x *Txn) isOutdatedWithJob(w *boardpb.JobWait, a *boardpb.Awaited, item *boardpb.Lease) bool {
	hasSameResult := lineage.StandingOf(item) == lineage.Outdated && item.ResultRef == a.ResultRef
	return hasSameResult && isAnswered(w) && item.Lineage.OutdatedJob != "" && IsParent(x.Lease(w.Key), item)
}

// followJob runs when a job has posted a child, with the given mark. The job's work may be outdated already.
func (x *Txn) followJob(job *boardpb.Lease, mark *boardpb.Awaited) {
	if handsOnAnyResult(x) {
		return
	}
	child := x.Lease(mark.Item)
	if record := x.JobWait(job.Key, ""); child.PostedPos < record.AnsweredPos && !record.HasOlderChild {
		x.editJob(job.Key, func(job *boardpb.JobWait) { job.HasOlderChild = true })
	}
	if from, by := x.outdatedWork(job); x.isMadeFrom(job, child, from) {
		x.outdateChild(child, by, withdrawal{rev: job.Lineage.GetOutdatedRev()})
	} else if from == (cut{}) { // good work has led to the same input
		x.ReleaseChild(child.Key)
	}
	if len(job.Lineage.GetFeeds()) > 0 { // most jobs have none, and their posts need no copy
		if heir := CloneLease(x.Lease(child.Key)); x.inheritFeeds(heir, job) {
			x.PutLease(heir)
		}
	}
	if child.Pending() {
		x.outdateEarlyFollowers(job, child, x.b.head.nextQueuePos)
	}
}
