package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// To invalidate a version withdraws it, and with it each input and result that cites it, directly or through other versions. This
// file finds their items and marks them. lineage_outdated.go then marks what was made from those.
//
// The item whose job invalidates a record gets no mark: it knows, and its result is usually the verdict on that record.

// withdrawInvalidated runs when a version or a message has been invalidated. ownItem is the item whose job did that, or "".
func (x *Txn) withdrawInvalidated(ref, ownItem string) {
	if handsOnAnyResult(x) {
		return
	}
	w := withdrawal{rev: x.Rev(), ownItem: ownItem}
	switch l, header := x.itemOfVersion(ref); {
	case isResultOf(l, ref):
		x.KeepAnswers(ownItem, l.Key)
		x.markWithdrawn(l, resultWithdrawn, w)
	case isInputVersion(l, header) && l.Key != ownItem:
		x.markWithdrawn(l, inputWithdrawn, w)
	}
	x.followCitations(ref, 0, w)
}

// itemOfVersion returns the header of a version, and the item under whose key or claim it was written. Either may be nil.
func (x *Txn) itemOfVersion(ref string) (*boardpb.Lease, *boardpb.Entry) {
	version, isOfKey := strings.CutPrefix(ref, "kv:")
	if !isOfKey {
		return nil, x.MessageEntry(ref)
	}
	key, number := splitRef(version)
	header := x.HeaderAt(key, number)
	return x.Lease(cmp.Or(header.GetForClaim().GetKey(), key)), header
}

func isResultOf(l *boardpb.Lease, ref string) bool { return isDone(l) && "kv:"+l.ResultRef == ref }

// isInputVersion tells whether an item will start from a version, or has made its result from it.
func isInputVersion(l *boardpb.Lease, header *boardpb.Entry) bool {
	if header == nil || !l.GetPosted() || header.Key != l.Key {
		return false
	}
	if replaced := leaseinfo.ReplacedInput(l); replaced != "" && isDone(l) {
		return replaced == pinOf(l.Key, header.Version)
	}
	return header.Version == l.PostedVersion
}

// followCitations leaves a follow-up for what rests on a version of the given rev. Older versions go first, so each is visited once.
func (x *Txn) followCitations(ref string, rev uint64, w withdrawal) {
	if x.b.isCited(ref) || x.b.lineage.ancestry.naming.has(ref) {
		x.putWithdrawal(&boardpb.FollowUp{Kind: invalidatedLeft, Key: fmt.Sprintf("%016x %s", rev, ref)}, w)
	}
}

func (x *Txn) advanceInvalidated(f *boardpb.FollowUp) {
	from, ref, _ := strings.Cut(f.Key, " ")
	w := withdrawalOf(f)
	// The revs must rise on the way, because an imported board may have a cycle.
	goOn := func(next string, rev uint64) {
		if fmt.Sprintf("%016x", rev) > from {
			x.followCitations(next, rev, w)
		}
	}
	citing := func(by string) {
		if l, header := x.itemOfVersion(by); x.withdrawCiting(l, header, w) {
			goOn(by, header.GetRev())
		}
	}
	// The links between items lead to the results that are still on the board. A removed one has only its Ancestry.
	madeFrom := func(result string) {
		if rev := x.b.ancestryOf(result).GetRev(); x.b.keeps(result) {
			goOn(result, rev)
		} else if x.b.isCited(result) || x.b.lineage.ancestry.naming.has(result) {
			x.outdateVersion(result, rev, w)
			goOn(result, rev)
		}
	}
	x.advancePasses(f, ref, []userPass{{&x.b.citing, citing}, {&x.b.lineage.ancestry.naming.pairs, madeFrom}})
}

// withdrawCiting marks the item l, which may be nil, if the version with this header is its input or its result. That version
// rests on an invalidated one. The answer is false if the withdrawal ends here.
func (x *Txn) withdrawCiting(l *boardpb.Lease, header *boardpb.Entry, w withdrawal) (goesOn bool) {
	isResult, isInput := header != nil && isResultOf(l, EntryRef(header)), isInputVersion(l, header)
	isRepair := isInput && l.Lineage.GetEvent() == boardpb.TriggerEvent_TRIGGER_EVENT_INVALIDATED
	switch {
	case !isResult && !isInput:
	case isRepair, l.Key == w.ownItem:
		return false
	case isResult:
		x.spoilSteps(l.Key)
		x.outdateAllWork(l.Key, w.rev)
		x.outdateChildren(l, w)
		if mayLackOwnMark(l) {
			x.markOutdated(l, l.Key, w)
		}
	case !header.Triggered:
		x.markWithdrawn(l, inputWithdrawn, w)
	// The copy is of an item's result, so the trigger will post another item when that one is redone.
	case l.Lineage.GetCauseItem() != "":
		if !lineage.CauseIsOutdated(l.Lineage) {
			x.markOutdated(l, l.Lineage.CauseItem, w)
		}
	default:
		x.markWithdrawn(l, causeWithdrawn, w)
	}
	return true
}

// markWithdrawn records what an item has lost of its own. A withdrawn input outlasts a retry, so it is not replaced.
func (x *Txn) markWithdrawn(l *boardpb.Lease, what boardpb.Lineage_Withdrawn, w withdrawal) {
	x.s.budget.Spend(2 * changePrice(l))
	x.spoilSteps(l.Key)
	was := lineage.StandingOf(l)
	l = CloneLease(l)
	lineage.Change(l, func(v *boardpb.Lineage) {
		if v.Withdrawn == 0 || what < v.Withdrawn {
			v.Withdrawn = what
		}
		if v.Gaps.OutdatedBy == "" {
			v.Gaps.OutdatedBy, v.OutdatedRev = l.Key, w.rev
		}
	})
	x.putWithdrawn(l, w)
	if was == lineage.Good || was == lineage.Outdated { // somebody may have accepted what was made from an outdated result
		x.outdate(l, w)
	}
}

// withCitedMark returns the held item l, or a copy that is marked as outdated, if its result rests on a record which somebody else
// has invalidated while it ran. A job that cites an earlier invalidated record has seen the mark, and may be correcting that record.
// The search is bounded. Readers still see the mark of a record beyond it.
func (x *Txn) withCitedMark(l *boardpb.Lease, resultRef string) *boardpb.Lease {
	if !x.HasInvalidations() || !mayLackOwnMark(l) || handsOnAnyResult(x) {
		return l
	}
	// The cause of a triggered item is left out, because its invalidation has marked the item already.
	isCause := func(ref string) bool { return ref == x.OriginOf(l.Key).Cause }
	todo := slices.DeleteFunc(slices.Clone(x.HeaderAt(splitRef(resultRef)).GetCites()), isCause)
	for i := 0; i < min(len(todo), maxInherited); i++ {
		x.s.budget.Spend(2 * limits.ReadWork)
		if v := x.Invalidation(todo[i]); v != nil && v.TMs > l.AcquiredTMs && v.Author != l.Owner {
			x.spoilSteps(l.Key)
			l = x.CloneLease(l)
			lineage.Change(l, func(v *boardpb.Lineage) { v.Gaps.OutdatedBy = l.Key })
			break
		}
		if len(todo) < maxInherited && strings.HasPrefix(todo[i], "kv:") {
			todo = append(append(todo, x.b.citesOf(todo[i])...), x.b.ancestryOf(todo[i]).GetRefs()...)
		}
	}
	return l
}

// MootIfInvalidated runs when a trigger has posted an item for a version that is no item's result. That may be long after the write.
func (x *Txn) MootIfInvalidated(key, cause string) {
	if v := x.Invalidation(cause); v != nil && !handsOnAnyResult(x) {
		x.markWithdrawn(x.Lease(key), causeWithdrawn, withdrawal{rev: v.Rev})
	}
}
