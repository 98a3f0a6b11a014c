package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// An item that comes after a pattern waits for a first match: an item of that pattern. Retention, the automatic removal of
// finished items, may have removed that match. It still counts, because the waiting item may simply have been posted late. The
// board counts removed items in groups of similar keys (see queue_removed_counts.go).
//
// A pipeline may run again under the same keys. So removed items stop counting when their run is over, and the next run
// begins as the first one did.

// matchesRemoved tells whether a removed item counts as the first match of a pattern.
func (x *Txn) matchesRemoved(p Pattern) bool {
	removed, _ := lookup(x, removedTable, removedKey)
	return slices.ContainsFunc(removed.GetGroups(), func(g *boardpb.RemovedGroup) bool {
		stillCounts := g.DoneWallMs != 0 || g.CancelledWallMs != 0 || removedItemsMatchForever(x) // EndRun clears these times
		return stillCounts && p.Covers(groupPattern(g))
	})
}

// CountRemovedItem counts an item that this Txn has removed, by retention or else by a purge. If the item is to count as a first
// match (isMatch), its group gets the time at which the item ended.
func (x *Txn) CountRemovedItem(l *boardpb.Lease, byRetention bool) {
	one := removedKeyGroup(l.Key) // a group of this item alone, which countRemoved adds to the board's groups
	isMatch := byRetention && l.Posted && !removedItemsMatchForever(x)
	Patterns(l.After, func(entry string, _ uint32) {
		p, _ := ParsePattern(entry)
		// An item that matches a pattern in its own After does not count. Otherwise it would be its own first match when it is
		// posted again in the next run.
		isMatch = isMatch && !p.Match(l.Key)
	})
	removed, _ := lookup(x, removedTable, removedKey)
	// Nor does an item count if its run is already over.
	for _, run := range removed.GetRuns() {
		if isMatch && l.Rev <= run.Rev {
			p, _ := ParsePattern(run.Pattern)
			isMatch = !p.Match(l.Key)
		}
	}
	// The time is at least 1, because 0 says that the group is no match.
	if isMatch && l.Cancelled {
		one.CancelledWallMs = max(1, l.EndedWallMs)
	} else if isMatch {
		one.DoneWallMs = max(1, l.EndedWallMs)
	}
	if (!isDone(l) || !l.Posted) && !removalsCountAsDone(x) {
		one.Unfinished = 1
	}
	x.countRemoved(one)
}

// maxEndedRuns bounds the patterns whose runs a board remembers as over.
const maxEndedRuns = 16

// endRunsOf is called when an item is removed. If the item was done, this ends the run of each pattern that it came after. It
// also records that the run is over, so that its items do not count as a match if retention removes them later.
func (x *Txn) endRunsOf(l *boardpb.Lease) {
	if !isDone(l) || removedItemsMatchForever(x) {
		return
	}
	Patterns(l.After, func(entry string, _ uint32) {
		p, _ := ParsePattern(entry)
		const alsoDone = true
		x.EndRun(p, l.EndedWallMs, alsoDone)
		old, _ := lookup(x, removedTable, removedKey)
		ended := &boardpb.EndedRun{Pattern: strings.Clone(entry), Rev: l.Rev}
		runs := slices.Clone(old.GetRuns())
		if i := slices.IndexFunc(runs, func(run *boardpb.EndedRun) bool { return run.Pattern == entry }); i >= 0 {
			ended.Rev = max(ended.Rev, runs[i].Rev)
			runs = slices.Delete(runs, i, i+1)
		}
		runs = append(runs[max(0, len(runs)+1-maxEndedRuns):], ended) // the oldest run makes room if the list is full
		// The counts are incomplete if the board had forgotten keys before it had this record.
		incomplete := old.GetIncomplete() || old == nil && x.head.forgottenRev > 0
		const drop = false
		removedTable.put(x, removedKey, &boardpb.Removed{Groups: old.GetGroups(), Incomplete: incomplete, Runs: runs}, drop)
	})
}

// EndRun stops removed items of a pattern from counting as a first match, if they had ended by the time byWallMs. It always does
// so for cancelled items, and for done items only if alsoDone is set. If the pattern matches only a part of a group, the
// whole group stops counting. That is the safer mistake: an item that waits in vain is reported, but one that runs too early is
// not.
func (x *Txn) EndRun(p Pattern, byWallMs int64, alsoDone bool) {
	removed, _ := lookup(x, removedTable, removedKey)
	over := func(wallMs int64) bool { return wallMs != 0 && wallMs <= max(1, byWallMs) }
	for i, g := range removed.GetGroups() {
		doneOver := alsoDone && over(g.DoneWallMs)
		cancelledOver := over(g.CancelledWallMs)
		isAffected := (doneOver || cancelledOver) && p.Overlaps(groupPattern(g))
		if !isAffected {
			continue
		}
		g = proto.CloneOf(g)
		if doneOver {
			g.DoneWallMs = 0
		}
		if cancelledOver {
			g.CancelledWallMs = 0
		}
		removed = &boardpb.Removed{Groups: slices.Clone(removed.Groups), Incomplete: removed.Incomplete, Runs: removed.Runs}
		removed.Groups[i] = g
		const drop = false
		removedTable.put(x, removedKey, removed, drop)
	}
}
