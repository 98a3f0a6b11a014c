package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// What rests on an erased record is flagged as after an invalidation, and by the same means: the record gets an Invalidation, here
// called its mark. Such a mark goes as soon as the record is gone and nothing rests on it any more.

// FlagErased marks a version, a message or an attempt as erased, and begins to flag what rests on it. The mark replaces an
// invalidation with its reason. The board need not have the record.
func (x *Txn) FlagErased(ref string) {
	x.s.budget.Spend(2 * limits.ChangeWork)
	old := x.Invalidation(ref)
	v := &boardpb.Invalidation{Ref: strings.Clone(ref), Reason: ErasedReason, Erased: true}
	if old != nil {
		x.head.liveBytes -= MarkBytes(old)
	}
	const byNoJob = ""
	x.PutInvalidation(v, byNoJob)
	if old != nil { // a read of an earlier rev must still find the record invalidated
		v.Rev = old.Rev
	}
	x.noteErasedIn(ref)
}

// IsFlaggedErased tells whether a record has the mark of an erasure. It may still have its text, if that erasure takes many steps.
func (x *Txn) IsFlaggedErased(ref string) bool { return x.Invalidation(ref).GetErased() }

// noteErasedIn updates the item whose input or result a version is.
func (x *Txn) noteErasedIn(ref string) {
	l, header := x.itemOfVersion(ref)
	isResult := isResultOf(l, ref)
	losesFiles := l.GetHasAttachments() && header.GetErased() && keyRef(l.Key, l.PostedVersion) == ref
	if !isResult && !losesFiles {
		return
	}
	l = CloneLease(l)
	l.HasAttachments = l.HasAttachments && !losesFiles
	if isResult {
		lineage.Change(l, func(v *boardpb.Lineage) { v.ResultErased = true })
	}
	x.PutLease(l)
}

// AnnounceMarks ends a step of an erasure. A mark needs a rev, and readers of news look for an event. So if the step has set marks
// and has no event of an erasure, it gets one without a key.
func (x *Txn) AnnounceMarks() {
	isErasure := func(ev *boardpb.Event) bool { return ev.Kind == boardpb.Kind_KIND_ERASE }
	if len(markTable.staged(x).list) > 0 && !slices.ContainsFunc(x.events, isErasure) {
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_ERASE, Surface: boardpb.Surface_SURFACE_BOARD})
	}
}

// WithdrawFromRunningUsers runs before an item is erased whole. A job that has begun with the item's result has no record of that
// before it is done, and follow-ups find such a job only while the item is there. So if one of them stays, this flags the result and
// returns true, and the item must be left to a later commit.
func (x *Txn) WithdrawFromRunningUsers(key string, stays func(job string) bool) bool {
	l := x.LeaseBefore(key)
	if !isDone(l) || l.ResultRef == "" || l.Lineage.GetResultErased() || !x.hasRunningUser(l, stays) {
		return false
	}
	if ref := keyRef(splitRef(l.ResultRef)); !x.IsFlaggedErased(ref) {
		x.FlagErased(ref)
	}
	return x.Lease(key).Lineage.GetResultErased() // it is not if the board has lost the result
}

// hasRunningUser leaves out the items that come after a pattern, for which FlagUsersOfItem is enough.
func (x *Txn) hasRunningUser(l *boardpb.Lease, test func(job string) bool) (found bool) {
	for _, users := range [...]pairIndex{x.b.activeDependents(), &x.b.followers.pairs} {
		found = found || x.walkKeys(users, l.Key, "", func(user string) bool {
			return x.b.packedLease(user).status() != boardpb.ItemStatus_ITEM_STATUS_HELD || !test(user)
		}) != ""
	}
	recordsOfItem(&x.b.suspend.waits.pairs, l.Key, func(job, wait string) bool {
		x.s.budget.Spend(limits.KeyWork)
		found = found || isAnswered(x.JobWait(job, wait)) && test(job) && !isDone(x.Lease(job))
		return !found
	})
	return found
}

// FlagUsersOfItem runs before an item is erased whole. It flags the items that have begun with its result, also those that have
// no record of that because they come after a large pattern. The item gets no mark, so nothing is left of it afterwards.
func (x *Txn) FlagUsersOfItem(key string) {
	if l := x.Lease(key); isDone(l) && l.ResultRef != "" && x.mayHaveUnmarkedUsers(l) {
		x.outdate(l, withdrawal{rev: x.Rev()})
	}
}

// erasingLeft is above each kind of follow-up that a step of an erasure can lead to, so it outlasts them all.
const erasingLeft = boardpb.FollowUp_KIND_ERASING

// NoteErasing lets the follow-ups of this step know the patterns of its erasure.
func (x *Txn) NoteErasing(patterns []Pattern) {
	if len(patterns) == 0 || !x.LeavesFollowUps() {
		return
	}
	f := &boardpb.FollowUp{Kind: erasingLeft}
	for _, p := range patterns {
		f.Needs = append(f.Needs, p.String())
	}
	x.putFollowUp(f)
}

// AwaitsErasure tells whether the board is doing the follow-ups of an erasure that has yet to reach a key.
func (x *Txn) AwaitsErasure(key string) bool {
	return x.cmd == nil && slices.ContainsFunc(x.followUp(erasingLeft, "").GetNeeds(), func(text string) bool {
		p, why := ParsePattern(text)
		return why == "" && p.Match(key)
	})
}

// followSpentMark keeps the set of the marks of erased records that nothing needs.
func (b *board) followSpentMark(ref string, isSpent bool) {
	switch spent := b.lineage.spentMarks; {
	case isSpent && spent == nil:
		b.lineage.spentMarks = new(stringSet)
		b.lineage.spentMarks.Insert(ref)
	case isSpent:
		spent.Insert(ref)
	case spent != nil:
		spent.Delete(ref)
	}
}

// dropSpentMarks runs when the tables of a Txn are committed. A mark becomes spent when a record goes, so the work follows that of
// the commit.
func (x *Txn) dropSpentMarks(at uint64) {
	b := x.b
	if b.lineage.spentMarks == nil {
		return
	}
	for b.lineage.spentMarks.Len() > 0 {
		ref, _ := b.lineage.spentMarks.Min()
		v, _ := markTable.on(b).get(ref)
		x.head.liveBytes -= MarkBytes(v)
		b.followAgeOfMark(v, false)
		x.account(markTable.on(b).drop(at, ref), Sum{})
		b.unpublished |= 1 << markTable.position
		b.followMark(ref)
	}
	b.lineage.spentMarks, b.lineage.ancestry.shortcuts = nil, nil
}

// erasedByNow dates a mark back for a fork if it is of a later erasure, because the fork lacks the text all the same.
func (f *forking) erasedByNow(v *boardpb.Invalidation) *boardpb.Invalidation {
	if v.Erased && v.Rev > f.then.Rev() {
		v = proto.CloneOf(v)
		v.Rev = f.then.Rev()
	}
	return v
}

// flagErasedInFork runs on a new fork, whose items may be those of a rev before an erasure. Without it, an item could run without
// its input, or hand on a result that is gone.
func (x *Txn) flagErasedInFork() {
	x.Invalidations("", func(v *boardpb.Invalidation) bool {
		x.s.meter.spend(1)
		if !v.Erased {
			return true
		}
		// An item whose record shows the erasure has been flagged, and somebody may have accepted it since.
		l, header := x.itemOfVersion(v.Ref)
		lacksMark := isResultOf(l, v.Ref) && !l.Lineage.GetResultErased() || isInputVersion(l, header) && l.Pending()
		if v.Rev == x.Head() || lacksMark {
			x.withdrawInvalidated(v.Ref, "")
		}
		x.noteErasedIn(v.Ref)
		return true
	})
}
