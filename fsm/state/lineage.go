package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// The lineage of an item is what it comes from: the items that it needs, those that it comes after, and the one whose
// result made a trigger post it. This file connects each change of an item with the rules that package lineage lists.
// In these files, a follower is an item that comes after others.

// lineageIndex is what a board derives for the rules of lineage.
// A firing is a stored event for which triggers still have to post items. They "owe" those items.
// Only commits and loads change the index, so it lacks what the open Txn has staged.
type lineageIndex struct {
	triggered links          // from a Lineage.CauseItem to the items that have it
	firings   links          // from an item, and from the ref of a cause, to its firings (see trigger_firing.go)
	owed      totals         // how many items triggers owe, by the prefix of their keys: one for each trigger of each firing
	feeders   links          // from a Lineage.Feeder (see lineage_feeders.go) to the pending followers that have it
	feeding   *stringSet     // the jobs that are to replace forgotten children (see lineage_feeder_jobs.go); nil if there is none
	outdated  links          // its heads are the outdated items, with the key "", and other withdrawn ones, with notToBeRedone
	unmatched followerCounts // by pattern: the pending followers that have its bit in Lease.Unmatched
	held      followerCounts // by pattern: the followers that run
	parked    followerCounts // followers that are parked, by each key or pattern in their After
	runs      runIndex
	spared    sparedItems
	ancestry  ancestryIndex

	spentMarks *stringSet // see followSpentMark; nil if there is none
}

// followerCounts has a number for each pattern, and no zeros. Unlike totals, it costs an empty board only a word.
type followerCounts map[string]int

func (c *followerCounts) add(entry string, n int) {
	if *c == nil {
		*c = followerCounts{}
	}
	// entry may point into a stored record. The clone keeps the map from holding that record in memory.
	(*c)[strings.Clone(entry)] += n
	if (*c)[entry] == 0 {
		delete(*c, entry)
	}
}

// hasLineage tells whether an item, which may be nil, comes from anything. No rule reads a trace context, so that does not count.
func hasLineage(l *boardpb.Lease) bool {
	hasPrerequisites := len(l.GetNeeds())+len(l.GetAfter()) > 0
	return hasPrerequisites || l.GetLineage() != nil && !hasOnlyTrace(l.Lineage)
}

// hasOnlyTrace compares sizes, so that it need not list the other fields.
func hasOnlyTrace(v *boardpb.Lineage) bool {
	const tagBytes = 2 // of a field with a number from 16 to 2047
	size := tagBytes + protowire.SizeBytes(len(v.TraceParent))
	if v.TraceState != "" {
		size += tagBytes + protowire.SizeBytes(len(v.TraceState))
	}
	return v.TraceParent != "" && proto.Size(v) == size
}

// cameBack tells whether an item that had ended is pending again.
func cameBack(old, l *boardpb.Lease) bool { return old.GetPosted() && !old.Pending() && l.Pending() }

// needsStatusRev tells whether an item must remember the rev of its ending or its grant. Rules compare those revs
// in order to tell which results an attempt began with.
func needsStatusRev(l *boardpb.Lease) bool {
	return !l.Pending() || isHeld(l) && len(l.Needs)+len(l.After) > 0
}

// updateLineage corrects the lineage of an item that is about to be staged.
func (x *Txn) updateLineage(old, l *boardpb.Lease) {
	staysPosted := old.GetPosted() && l.Posted
	keepsStatusAtNewRev := staysPosted && old.Rev != l.Rev && old.Status() == l.Status() // as with an edit or a checkpoint
	if keepsStatusAtNewRev && !forgetsStatusRev(x) && needsStatusRev(l) {
		lineage.Change(l, func(v *boardpb.Lineage) { v.StatusRev = lineage.StatusRev(old) })
	}
	if ignoresLineage(x) || !hasLineage(l) {
		return
	}
	forgetVerdicts(old, l)
	if cause := l.Lineage.GetCauseItem(); cause != "" && old.GetLineage().GetCauseItem() == "" && !handsOnAnyResult(x) {
		x.inheritFeeds(l, x.Lease(cause))
	}
	x.outdateWorkOnOldInputs(old, l)
	x.noteChildren(l)
	// Only a pending follower waits for a feeder.
	if l.Lineage.GetFeeder() != "" && len(activeAfter(l)) == 0 {
		lineage.Change(l, func(v *boardpb.Lineage) { v.Feeder = "" })
	}
	// SparedFor and StatusRev are valid for one status only.
	if v := l.Lineage; (v.GetSparedFor() != "" || v.GetStatusRev() > 0) && old.Status() != l.Status() {
		lineage.Change(l, func(v *boardpb.Lineage) { v.SparedFor, v.StatusRev = "", 0 })
	}
	// A follower that is new, retried or edited joins the runs of its patterns (see lineage_runs.go). Unless it is new, it also
	// forgets what the last search for a feeder has found.
	if len(l.After) > 0 && (cameBack(old, l) || !slices.Equal(old.GetAfter(), l.After)) {
		x.joinRuns(l)
		if old.GetPosted() {
			lineage.Change(l, func(v *boardpb.Lineage) {
				v.AfterPos, v.Feeder, v.NoFeeder, v.Gaps.Feeders = x.NextQueuePos(), "", false, 0
			})
		}
	}
	if isHeld(l) && !isHeld(old) {
		x.noteGaps(old, l)
	}
}

// forgetVerdicts clears in l what held only for the result, or for the parking, that the item has just left behind.
func forgetVerdicts(old, l *boardpb.Lease) {
	v := l.Lineage
	leavesResult := isDone(old) && !isDone(l)
	hasVerdict := v.GetAcceptedRev() > 0 || v.GetWithdrawn() == resultWithdrawn || v.GetResultErased()
	if leavesResult && hasVerdict {
		lineage.Change(l, func(v *boardpb.Lineage) {
			v.AcceptedRev, v.ResultErased = 0, false
			if v.Withdrawn == resultWithdrawn {
				v.Withdrawn = 0
			}
		})
	}
	if leavesResult && len(v.GetFeeds()) > 0 {
		lineage.Change(l, func(v *boardpb.Lineage) { v.Feeds, v.FeedsDepth = nil, 0 })
	}
	if v.GetBeganEarly() && (lineage.OutdatedBy(l) == "" || !hasRun(l)) {
		lineage.Change(l, func(v *boardpb.Lineage) { v.BeganEarly = false })
	}
	if v.GetLacksInput() && l.Status() != boardpb.ItemStatus_ITEM_STATUS_PARKED {
		lineage.Change(l, func(v *boardpb.Lineage) { v.LacksInput = false })
	}
}

// tellDescendants passes a staged change of an item on to what comes from it.
func (x *Txn) tellDescendants(old, l *boardpb.Lease) {
	if ignoresLineage(x) {
		return
	}
	isDeleted := old.GetPosted() && !l.GetPosted()
	if wasSentBack := isDone(old) && !isDone(l) && !isDeleted; wasSentBack && x.mayHaveUnmarkedUsers(old) {
		x.outdate(old, withdrawal{rev: x.changeRev(), ownItem: x.withdrawer})
	}
	// Whatever came after a cancelled item has run without it. A moot item was nobody's input.
	if isBroughtBack := old.GetCancelled() && cameBack(old, l); isBroughtBack && old.Lineage.GetWithdrawn() != causeWithdrawn && !handsOnAnyResult(x) {
		x.outdateFollowers(old, withdrawal{rev: x.changeRev(), ownItem: x.withdrawer})
	}
	// When an item becomes done, or a good result is sent back, its users are blocked or unblocked, and so pass the gate anyway.
	was, is := lineage.StandingOf(old), lineage.StandingOf(l)
	passGate := was == lineage.NoResult || was == lineage.Good && is == lineage.NoResult
	if was != is && !passGate && !handsOnAnyResult(x) {
		x.recheckUsers(l.Key)
	}
	x.forgetChildrenOfMoot(old, l)
	x.tellChildren(old, l)
	x.followFeedingJobs(old, l)
	if x.HasTriggers() || x.b.firingBytes > 0 || x.b.lineage.feeding != nil {
		x.followFeeders(old, l)
	}
}

// NoteCompletion runs before a held item becomes done. resultRef is "" if the item has no result. It returns l or a changed copy,
// which the caller must use from then on.
func (x *Txn) NoteCompletion(l *boardpb.Lease, resultRef string) *boardpb.Lease {
	if ignoresLineage(x) {
		return l
	}
	// Jobs that wait for this item are told as soon as it is staged, so it needs its ResultRef already.
	if !isEmpty(x, jobWaitTable) {
		l = x.CloneLease(l)
		l.ResultRef = resultRef
	}
	x.beginRuns(l)
	lostInputs := false
	if len(l.After) > 0 {
		l, lostInputs = x.withLateGaps(l)
		x.endRuns(l)
	}
	if resultRef == "" {
		return l
	}
	l = x.withCitedMark(l, resultRef)
	hasWaits := x.JobWait(l.Key, "") != nil && !handsOnAnyResult(x)
	if mayRestOnOthers := hasLineage(l) || x.b.citing.Len() > 0 || x.HasInvalidations(); mayRestOnOthers || hasWaits {
		x.recordAncestry(l, resultRef, lostInputs)
	}
	return l
}

// noteRemoval runs when an item is removed. l may be nil.
func (x *Txn) noteRemoval(l *boardpb.Lease) {
	x.rememberQuestion(l)
	if l.GetPosted() {
		x.recheckFollowers(l.Key)
		x.dropUses(l.Key, "")
	}
	if isDone(l) && !ignoresLineage(x) {
		x.countGone(l)
		x.handOverUnlisted(l)
		x.handDownCause(l)
		// The commit will walk the refs that the result was made from. That work is charged now, so that a purge stops within its
		// work budget.
		if l.ResultRef != "" && hasLineage(l) {
			x.s.budget.Spend(5 * limits.ReadWork * len(x.b.ancestryOf(keyRef(splitRef(l.ResultRef))).GetRefs()))
		}
	}
}

// followLineage updates the indexes after a committed change of an item. Either state may be nil.
func (b *board) followLineage(key string, old, l *boardpb.Lease) {
	if !hasLineage(old) && !hasLineage(l) {
		return
	}
	b.lineage.triggered.move(key, old.GetLineage().GetCauseItem(), l.GetLineage().GetCauseItem())
	b.lineage.feeders.move(key, old.GetLineage().GetFeeder(), l.GetLineage().GetFeeder())
	b.lineage.followFeeding(old, l)
	if was, is := lineage.IsOutdated(old), lineage.IsOutdated(l); is && !was {
		b.lineage.outdated.add(key, "")
	} else if was && !is {
		b.lineage.outdated.remove(key, "")
	}
	if was, is := isWithdrawnOtherwise(old), isWithdrawnOtherwise(l); is && !was {
		b.lineage.outdated.add(key, notToBeRedone)
	} else if was && !is {
		b.lineage.outdated.remove(key, notToBeRedone)
	}
	b.countUnfinished(old, -1)
	b.countUnfinished(l, +1)
	if !slices.Equal(old.GetAfter(), l.GetAfter()) {
		b.countFollowersOfRuns(old, -1)
		b.countFollowersOfRuns(l, +1)
	}
}

func (b *board) countUnfinished(l *boardpb.Lease, sign int) {
	if l.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED {
		for _, entry := range l.After {
			b.lineage.parked.add(entry, sign)
			b.followSparing(entry)
		}
	}
	Patterns(activeAfter(l), func(entry string, bit uint32) {
		if l.Unmatched&bit != 0 {
			b.lineage.unmatched.add(entry, sign)
		}
		if isHeld(l) {
			b.lineage.held.add(entry, sign)
		}
	})
}

// OutdatedItems calls each for the keys with a prefix whose items wait to be redone or accepted, in order. It shows the newest
// state, even on a Board of an earlier rev.
func (b *Board) OutdatedItems(prefix string, each func(key string) bool) {
	eachPair(treesOf(b).outdated, prefix, func(key, kind string) bool { return kind == notToBeRedone || each(key) })
}

// notToBeRedone marks the moot, invalidated and held-up items in the index of outdated ones. Only WithdrawnItems lists them.
const notToBeRedone = "-"

func isWithdrawnOtherwise(l *boardpb.Lease) bool {
	v := l.GetLineage()
	hasOutdatedOrigin := v.GetHeldUpBy() != "" && lineage.OutdatedOrigin(l) != "" // that origin may be gone
	// Withdrawn keeps only one cause, so it does not show an erased result if the input was withdrawn too.
	hasLostResult := v.GetWithdrawn() == resultWithdrawn || v.GetResultErased()
	return v.GetWithdrawn() == causeWithdrawn || hasLostResult || hasOutdatedOrigin
}

// ItemsOf calls each for the items that a source stands for, in the order of their keys, starting at from. user is the item that
// has this source. All calls get the same Lease message, so each must not keep it.
func (b *Board) ItemsOf(user *boardpb.Lease, source lineage.Source, from string, each func(*boardpb.Lease) bool) {
	p, _ := ParsePattern(source.Name)
	b.PeekLeases(max(p.Prefix(), from), func(key string, l *boardpb.Lease) bool {
		if p.Match(key) && source.Includes(user, l) && !each(l) {
			return false
		}
		return !p.Literal() && strings.HasPrefix(key, p.Prefix())
	})
}

// itemOf is the item that a source of user stands for, or nil. The source must be a key and not a pattern. The result is valid
// until the next call.
func (x *Txn) itemOf(user *boardpb.Lease, source lineage.Source) *boardpb.Lease {
	l := x.source.of(x.b.packedLease(source.Name))
	if staged := leaseTable.staged(x).lookup(source.Name); staged != nil {
		l = staged.v
	}
	if source.Includes(user, l) {
		return l
	}
	return nil
}
