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

// FlagUsersOfItem runs before an item is erased whole. It flags the items that have begun with its result, also those that have
// no record of that because they come after a large pattern. The item gets no mark, so nothing is left of it afterwards.
func (x *Txn) FlagUsersOfItem(key string) {
	if l := x.Lease(key); isDone(l) && l.ResultRef != "" && x.mayHaveUnmarkedUsers(l) {
		x.outdate(l, withdrawal{rev: x.Rev()})
	}
}

// erasingLeft is the highest kind of follow-up, so it outlasts all that a step of an erasure has led to.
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
