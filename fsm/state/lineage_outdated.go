package state

import (
	"cmp"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A result is withdrawn when it is invalidated, or sent back by a retry of its done item. Everything that was made from it, directly
// or through other items, is then marked as outdated. The marks are stored, so they outlast the removal of the items in between.
// Jobs that have waited for a result hear of it as of any other change (see suspend_withdrawn.go).
//
// The words of this file:
//   - A user of a result is an item that has used it.
//   - A follow-up is stored work for later commits. Those of the kind outdatedLeft set the marks.
//   - A firing is the record of an event for which triggers still owe items. It gets a mark as those items would.
//   - A ref names one version of a key. Indexes put "kv:" before it.

// withdrawal is the retry or invalidation that a mark goes back to.
type withdrawal struct {
	rev     uint64 // a fork of this rev has the mark, however many commits later it was set
	ownItem string // the item whose job has invalidated the record, or has sent back an item of its own; it gets no mark
}

func withdrawalOf(f *boardpb.FollowUp) withdrawal { return withdrawal{f.CauseRev, f.CauseItem} }

// putWithdrawal stores a follow-up that passes a withdrawal on. If it replaces one, it stands for both withdrawals.
func (x *Txn) putWithdrawal(f *boardpb.FollowUp, w withdrawal) {
	if !handsOnAnyResult(x) {
		f.CauseRev, f.CauseItem = w.rev, strings.Clone(w.ownItem)
		if old := x.followUp(f.Kind, f.Key); old != nil {
			f.CauseRev = min(w.rev, old.CauseRev)
			if old.CauseItem != w.ownItem {
				f.CauseItem = ""
			}
		}
	}
	x.putFollowUp(f)
}

// SendBackFor calls requeue, by which a job, which may be "", sends back the result of an item. If that is its child or in one of its
// answers, the job keeps all that it has got from that result, such as a review by another child.
func (x *Txn) SendBackFor(job, item string, requeue func()) {
	x.KeepAnswers(job, item)
	if job != "" && !handsOnAnyResult(x) {
		x.eachAnswerWith(job, item, func(*boardpb.JobWait, *boardpb.Awaited) { x.withdrawer = job })
		if x.Awaited(job, "", item) != nil {
			x.withdrawer = job
		}
		if l := x.Lease(job); l.GetLineage().GetCauseItem() == item {
			l = x.CloneLease(l)
			lineage.Change(l, func(v *boardpb.Lineage) { v.SentCauseBack = true })
			x.PutLease(l)
		}
	}
	requeue()
	x.withdrawer = ""
}

// mayHaveUnmarkedUsers tells whether the users of a done item have to be marked when its result is withdrawn or becomes outdated.
// If the result is not good any more, they have been marked, and somebody may have accepted them since.
func (x *Txn) mayHaveUnmarkedUsers(l *boardpb.Lease) bool {
	return lineage.StandingOf(l) == lineage.Good || isDone(l) && handsOnAnyResult(x)
}

// outdate leaves follow-ups that mark the users of a done item.
func (x *Txn) outdate(l *boardpb.Lease, w withdrawal) {
	for _, walk := range x.WaitersOf(l) {
		x.outdateUsersOf(walk.Head, l, w)
	}
	// The index naming leads from a version to the results that were made from it.
	index := &x.b.lineage.ancestry
	mayBeUnlisted := l.ResultRef != "" && index.byPattern.has(withUnlisted)
	if ref := "kv:" + l.ResultRef; index.naming.has(ref) || mayBeUnlisted {
		x.outdateVersion(ref, lineage.StatusRev(l), w)
	}
	x.firingsFor(l, x.outdateFiring)
}

// outdateFollowers leaves follow-ups that mark the items which come after l, and have begun since it ended.
func (x *Txn) outdateFollowers(l *boardpb.Lease, w withdrawal) {
	for _, walk := range x.WaitersOf(l) {
		if walk.IsAfter {
			x.outdateUsersOf(walk.Head, l, w)
		}
	}
}

// outdateUsersOf starts the follow-up for head, which is l's key or a pattern that matches it. The field Made records the attempt
// that made the result. An existing follow-up for head starts again only for an earlier result, which more items may have used.
func (x *Txn) outdateUsersOf(head string, l *boardpb.Lease, w withdrawal) {
	switch begun := x.followUp(outdatedLeft, head); {
	case begun == nil || endedEarlier(l, begun.Made):
		x.putWithdrawal(&boardpb.FollowUp{Kind: outdatedLeft, Key: head,
			Made: &boardpb.Previous{Generation: l.Generation, EndedTMs: l.EndedTMs, EndedWallMs: l.EndedWallMs}}, w)
	case begun.CauseItem != "" && begun.CauseItem != w.ownItem:
		x.putWithdrawal(&boardpb.FollowUp{Kind: outdatedLeft, Key: head, Made: begun.Made}, w)
	}
}

// endedEarlier tells whether the last attempt at l ended before another attempt, by wall time and then by board time.
func endedEarlier(l *boardpb.Lease, other *boardpb.Previous) bool {
	return l.EndedWallMs < other.EndedWallMs || l.EndedWallMs == other.EndedWallMs && l.EndedTMs < other.EndedTMs
}

// outdateVersion leaves a follow-up that marks the users of one version. The follow-up's key has the rev before the ref, so that
// older versions go first. Each version is then visited once, however many ways lead to it.
func (x *Txn) outdateVersion(ref string, rev uint64, w withdrawal) {
	x.putWithdrawal(&boardpb.FollowUp{Kind: outdatedLeft, Key: fmt.Sprintf("%s%016x %s", aboveAllKeys, rev, ref)}, w)
}

func (x *Txn) outdateFiring(f *boardpb.Firing) {
	f = proto.CloneOf(f)
	f.Lineage.Gaps = &boardpb.InputGaps{OutdatedBy: f.Lineage.CauseItem, DoubtfulSource: f.Lineage.Gaps.GetDoubtfulSource()}
	f.Lineage.OutdatedRev = x.changeRev()
	x.s.budget.Spend(firingMemory(f) / limits.ReadWork)
	x.PutFiring(f)
}

// firingsFor calls each for the firings of an item's latest result, and of earlier ones that were sent back.
func (x *Txn) firingsFor(l *boardpb.Lease, each func(*boardpb.Firing)) {
	eachPair(&x.b.lineage.firings.pairs, l.Key+"\x00", func(_, key string) bool {
		if f, found := lookup(x, firingTable, key); found && (f.Lineage.CauseGeneration == l.Generation || x.IsOutdatedCause(l, f.Lineage)) {
			each(f)
		}
		return true
	})
}

// IsOutdatedCause tells whether a trigger's item with the lineage v, which names the key of l as its cause, comes from a result of
// l that no longer stands. The cause may instead be an earlier item under that key, which belongs to another chain.
func (x *Txn) IsOutdatedCause(l *boardpb.Lease, v *boardpb.Lineage) bool {
	return lineage.CauseIsOutdated(v) && (v.RootPos == lineage.RootPos(l) || ItemsInheritByKey(x))
}

// WithdrawOwed gives up the items that triggers owe for the outdated results of l, and counts them. goesBack says that l's
// present result is being sent back, so it counts as outdated too. may tells whether the items of a trigger may be given up.
func (x *Txn) WithdrawOwed(l *boardpb.Lease, goesBack, dryRun bool, may func(*boardpb.Trigger) bool) (n uint64) {
	x.firingsFor(l, func(f *boardpb.Firing) {
		if !goesBack && !lineage.CauseIsOutdated(f.Lineage) {
			return
		}
		rest := proto.CloneOf(f)
		rest.Triggers = nil
		for _, t := range f.Triggers {
			if may(t) {
				n++
			} else {
				rest.Triggers = append(rest.Triggers, t)
			}
		}
		if !dryRun {
			x.PutFiring(rest)
		}
	})
	return n
}

// handDownCause runs when the done item l is removed. If a trigger posted l for another item, that item is l's cause. The items
// that l has triggered inherit this cause, so that a retry of the cause still finds them.
func (x *Txn) handDownCause(l *boardpb.Lease) {
	if l.Lineage.GetCauseItem() == "" || x.Lease(l.Lineage.CauseItem) == nil {
		return
	}
	handDown := func(v *boardpb.Lineage) {
		if lineage.CauseIsOutdated(v) {
			v.Gaps.OutdatedBy = l.Lineage.CauseItem
		}
		v.CauseItem, v.CauseGeneration = l.Lineage.CauseItem, l.Lineage.CauseGeneration
	}
	change := func(user *boardpb.Lease) {
		x.s.budget.Spend(limits.KeyWork)
		if user.GetLineage().GetCauseItem() == l.Key && user.Lineage.CauseGeneration == l.Generation {
			x.s.budget.Spend(changePrice(user))
			user = CloneLease(user)
			lineage.Change(user, handDown)
			x.PutLease(user)
		}
	}
	for _, ch := range leaseTable.staged(x).list { // this Txn may have made l their cause, which the index does not show yet
		change(ch.v)
	}
	eachPair(&x.b.lineage.triggered.pairs, l.Key+"\x00", func(_, key string) bool { change(x.Lease(key)); return true })
	x.firingsFor(l, func(f *boardpb.Firing) {
		f = proto.CloneOf(f)
		handDown(f.Lineage)
		const drop = false
		firingTable.put(x, keyOfFiring(f), f, drop)
	})
}

// advanceOutdated continues a follow-up that marks users. It makes one pass over each index of users. A held user that ends
// meanwhile is not missed, because it moves to an index whose pass comes later.
func (x *Txn) advanceOutdated(f *boardpb.FollowUp) {
	// f.Key is a key, a pattern, or a rev and a ref with a space between them. The slice cuts off such a rev.
	x.advancePasses(f, f.Key[strings.IndexByte(f.Key, ' ')+1:], x.passesOverUsers(f))
}

// advancePasses takes a follow-up through the users of source in some indexes, as far as this commit can.
func (x *Txn) advancePasses(f *boardpb.FollowUp, source string, passes []userPass) {
	x.s.budget.Spend(limits.ChangeWork)
	from := f.From // the user at which the pass goes on; "" after a pass that has reached its end
	taken := 0
	for pass := f.Pass; pass < uint32(len(passes)); pass++ {
		from = x.walkKeys(passes[pass].pairs, source, from, func(key string) bool {
			if !x.takesAnotherItem(taken) {
				return false
			}
			taken++
			x.s.budget.Spend(2 * limits.ReadWork)
			passes[pass].visit(key)
			return true
		})
		if x.followUp(f.Kind, f.Key) != f { // a visit has restarted this follow-up, for an earlier result
			return
		}
		if from != "" {
			x.putFollowUp(&boardpb.FollowUp{Kind: f.Kind, Key: f.Key, From: from, Pass: pass, Made: f.Made, CauseRev: f.CauseRev, CauseItem: f.CauseItem,
				PostedPos: f.PostedPos})
			return
		}
	}
	x.endFollowUp(f)
}

// userPass is one index from a source to its users, and what to do with each user.
type userPass struct {
	pairs pairIndex
	visit func(string)
}

// passesOverUsers lists the passes of a follow-up, which lead from a source to its users. The links of removed items are
// gone, so a follow-up for the ref of a result goes through the Ancestry records instead.
func (x *Txn) passesOverUsers(f *boardpb.FollowUp) (passes []userPass) {
	if _, ref, isVersion := strings.Cut(f.Key, " "); isVersion {
		return x.passesOverAncestry(ref, withdrawalOf(f))
	}
	for _, index := range x.b.userIndexes() {
		passes = append(passes, userPass{index.pairs, func(key string) {
			if user := x.Lease(key); x.lacksOutdatedMark(user, lineage.Source{Link: index.link, Name: f.Key}, f.Made) {
				x.markOutdated(user, f.Key, withdrawalOf(f))
			}
			if index.link != lineage.Trigger {
				x.noteWithdrawnInput(key, withdrawalOf(f))
			}
		}})
	}
	return passes
}

// passesOverAncestry lists the passes for the ref of a result. If that version has been removed, it also marks the version's
// firings, and otherwise the results that do not list all their sources. It does so at once, because they are few.
func (x *Txn) passesOverAncestry(ref string, w withdrawal) []userPass {
	removed := !x.b.keeps(ref)
	results := userPass{&x.b.lineage.ancestry.naming.pairs, func(result string) { x.outdateResultOf(ref, removed, result, w) }}
	if !removed {
		x.outdateIfUnlisted(ref, w)
		return []userPass{results}
	}
	x.outdateFiringsOf(ref)
	// The inputs of the items that a trigger posted for ref cite it.
	triggered := userPass{&x.b.citing, func(input string) { x.outdateIfTriggeredBy(ref, input, w) }}
	return []userPass{results, triggered}
}

// outdateResultOf handles one result that was made from the outdated version ref. refRemoved says that ref has been removed.
func (x *Txn) outdateResultOf(ref string, refRemoved bool, result string, w withdrawal) {
	key, version := splitRef(strings.TrimPrefix(result, "kv:"))
	header := x.HeaderAt(key, version)
	// If the result has been removed, its own users are marked in turn. The revs must rise on the way, because an imported board
	// may have a cycle.
	if header == nil && x.b.ancestryOf(result).Rev > x.b.ancestryOf(ref).GetRev() {
		x.outdateVersion(result, x.b.ancestryOf(result).Rev, w)
		return
	}
	// Otherwise the item is marked, if this is still its result. The links between items mostly lead to it too, but an edit may have
	// cut those.
	user := x.Lease(cmp.Or(header.GetForClaim().GetKey(), key))
	if !refRemoved && handsOnAnyResult(x) || result != "kv:"+user.GetResultRef() {
		return
	}
	source, number := splitRef(strings.TrimPrefix(ref, "kv:"))
	by := cmp.Or(x.HeaderAt(source, number).GetForClaim().GetKey(), source)
	isThroughRemoved := refRemoved || x.hasLostLinkTo(user.Key, by) // see handOverToParent
	if isThroughRemoved {
		x.outdateLostWork(user, by, w)
	}
	if lineage.OutdatedBy(user) == "" || isThroughRemoved && isOnlyInvalidated(user) {
		x.markOutdated(user, by, w)
	}
}

// outdateFiringsOf marks the firings of the version ref that have no mark yet.
func (x *Txn) outdateFiringsOf(ref string) {
	eachPair(&x.b.lineage.firings.pairs, ref+"\x00", func(_, key string) bool {
		f, _ := lookup(x, firingTable, key)
		if hasUnmarkedCause(f.GetLineage()) {
			x.outdateFiring(f)
		}
		return true
	})
}

// outdateIfTriggeredBy marks the item with this input, if a trigger posted it for the version ref and it has no mark yet.
func (x *Txn) outdateIfTriggeredBy(ref, input string, w withdrawal) {
	key, _ := splitRef(strings.TrimPrefix(input, "kv:"))
	v := x.Lease(key).GetLineage()
	if hasUnmarkedCause(v) && x.OriginOf(key).Cause == ref {
		x.markOutdated(x.Lease(key), v.CauseItem, w)
	}
}

// hasUnmarkedCause tells whether a lineage, which may be nil, names an item as its cause and does not mark that cause as outdated.
func hasUnmarkedCause(v *boardpb.Lineage) bool {
	return v.GetCauseItem() != "" && !lineage.CauseIsOutdated(v)
}

// lacksOutdatedMark tells whether user has used a result of source, and is not marked as outdated yet. The parameter made is the
// attempt that produced this result.
func (x *Txn) lacksOutdatedMark(user *boardpb.Lease, source lineage.Source, made *boardpb.Previous) bool {
	if source.Link == lineage.Trigger {
		return user.Lineage.GetCauseGeneration() == made.GetGeneration() && !lineage.CauseIsOutdated(user.Lineage)
	}
	if isMarked := lineage.OutdatedBy(user) != "" && !isOnlyInvalidated(user); !hasRun(user) || isMarked {
		return false
	}
	beganAfterResult := !leaseinfo.SinceGrant(user, made.GetEndedWallMs(), made.GetEndedTMs())
	// Whoever accepts a result takes it for one that was made from the present results of its sources.
	wasAccepted := isDone(user) && user.Lineage.GetAcceptedRev() > lineage.StatusRev(user)
	return (beganAfterResult || wasAccepted) && (source.IsPattern() || x.itemOf(user, source) != nil)
}

// markOutdated marks user as outdated by the source named by. It leaves the item's rev as it is, because retention and the
// commands cancel, retry and edit go by that rev.
func (x *Txn) markOutdated(user *boardpb.Lease, by string, w withdrawal) {
	if user.Key == w.ownItem {
		return
	}
	x.s.budget.Spend(2 * changePrice(user))
	passesOn := x.mayHaveUnmarkedUsers(user)
	if passesOn {
		x.KeepAnswers(w.ownItem, user.Key)
	}
	w.rev = cmp.Or(w.rev, x.Head())
	user = CloneLease(user)
	lineage.Change(user, func(v *boardpb.Lineage) {
		if v.Gaps.OutdatedBy == "" || !isDone(user) || handsOnAnyResult(x) {
			v.OutdatedRev = w.rev
		}
		v.Gaps.OutdatedBy = by
	})
	x.followCause(user)
	x.putWithdrawn(user, w)
	if passesOn {
		x.outdate(user, w)
	}
}

// putWithdrawn stages an item that has got a mark. The waits for the item learn whose withdrawal that was.
func (x *Txn) putWithdrawn(l *boardpb.Lease, w withdrawal) {
	outer := x.withdrawer
	x.withdrawer = w.ownItem
	x.PutLease(l)
	x.withdrawer = outer
}

// lineageThen is a lineage as a fork gets it: not outdated, if that happened only after the fork's rev.
func (f *forking) lineageThen(v *boardpb.Lineage) *boardpb.Lineage {
	if v.GetOutdatedRev() <= f.then.Rev() {
		return v
	}
	l := &boardpb.Lease{Lineage: v}
	lineage.Change(l, func(v *boardpb.Lineage) {
		v.Gaps.OutdatedBy, v.OutdatedRev, v.Withdrawn, v.OutdatedJob, v.BeganEarly = "", 0, 0, "", false
		v.ResultErased = false // see flagErasedInFork
	})
	return l.Lineage
}
