package state

import (
	"cmp"
	"math"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A board counts the items that it removes, in a bounded number of groups of similar keys. A group has the keys with one number
// of segments and one prefix, or a single key if Whole is set. The count for a pattern is exact unless the pattern matches only a
// part of a group.

var removedTable = new(plainTable[*boardpb.Removed]) // constant: one record at most

const removedKey = "removed"

// maxRemovedGroups bounds the record of those counts, because it is hashed again at every removal.
const maxRemovedGroups = 64

// removed encodes the record and returns its digest. The optional fields follow the groups, each behind a number that tags it.
func (e *encoder) removed(board string, v *boardpb.Removed) Sum {
	e.start('r', board)
	e.flag(v.Incomplete)
	for _, g := range v.Groups {
		e.u64(uint64(g.Segments))
		e.str(g.Prefix)
		e.flag(g.Whole)
		e.u64(g.Count)
	}
	for i, g := range v.Groups {
		if g.DoneWallMs != 0 || g.CancelledWallMs != 0 {
			e.u64(0) // a tag that cannot be mistaken for a group, since no group has 0 segments
			e.u64(uint64(i))
			e.i64(g.DoneWallMs)
			e.i64(g.CancelledWallMs)
		}
	}
	// The tags from here on are above MaxKeySegments, so they cannot be mistaken for a group either.
	for _, run := range v.Runs {
		e.textField(MaxKeySegments+1, run.Pattern)
		e.u64(run.Rev)
	}
	for i, g := range v.Groups {
		e.added(uint64(MaxKeySegments+2+i), g.Unfinished)
	}
	for i, g := range v.Groups {
		e.added(uint64(MaxKeySegments+2+maxRemovedGroups+i), g.RemovedPos)
	}
	return e.sum()
}

// startCounting runs before the board forgets a key. If it is the first such key, the counts will be complete, so it creates the
// record without the flag Incomplete. A board that lacks the record has either forgotten nothing, or did so at a feature level
// that kept no counts.
func (x *Txn) startCounting() {
	if !removalsGoUncounted(x) && x.head.forgottenRev == 0 {
		old, _ := lookup(x, removedTable, removedKey)
		x.stageRemovedCounts(&boardpb.Removed{Runs: old.GetRuns()})
	}
}

func (x *Txn) stageRemovedCounts(v *boardpb.Removed) {
	const drop = false
	removedTable.put(x, removedKey, v, drop)
}

func removedKeyGroup(key string) *boardpb.RemovedGroup {
	return &boardpb.RemovedGroup{Segments: uint32(strings.Count(key, "/") + 1), Prefix: strings.Clone(key), Whole: true, Count: 1}
}

// absorb adds the items of another group to g.
func absorb(g, other *boardpb.RemovedGroup) {
	g.Count += other.Count
	g.Unfinished += other.Unfinished
	g.RemovedPos = max(g.RemovedPos, other.RemovedPos)
	g.DoneWallMs, g.CancelledWallMs = max(g.DoneWallMs, other.DoneWallMs), max(g.CancelledWallMs, other.CancelledWallMs)
}

func (x *Txn) countRemoved(one *boardpb.RemovedGroup) {
	if removalsGoUncounted(x) {
		return
	}
	if !removalsLackPosition(x) {
		one.RemovedPos = x.NextQueuePos()
	}
	old, _ := lookup(x, removedTable, removedKey)
	incomplete := old == nil || old.Incomplete
	x.stageRemovedCounts(&boardpb.Removed{Groups: withRemoved(old.GetGroups(), one), Incomplete: incomplete, Runs: old.GetRuns()})
}

func compareGroups(a, b *boardpb.RemovedGroup) int {
	return cmp.Or(cmp.Compare(a.Segments, b.Segments), strings.Compare(a.Prefix, b.Prefix))
}

func includes(g, other *boardpb.RemovedGroup) bool {
	if g.Segments != other.Segments {
		return false
	}
	return g.Prefix == other.Prefix || !g.Whole && strings.HasPrefix(other.Prefix, g.Prefix)
}

// withRemoved returns a copy of groups that counts one more key. No group includes another.
func withRemoved(groups []*boardpb.RemovedGroup, one *boardpb.RemovedGroup) []*boardpb.RemovedGroup {
	groups = append(make([]*boardpb.RemovedGroup, 0, len(groups)+1), groups...)
	at, found := slices.BinarySearchFunc(groups, one, compareGroups)
	if !found && at > 0 && includes(groups[at-1], one) {
		at, found = at-1, true
	}
	if found { // the stored record shares the old group, so the new group absorbs it and takes its place
		one.Prefix, one.Whole = groups[at].Prefix, groups[at].Whole
		absorb(one, groups[at])
		groups[at] = one
		return groups
	}
	if groups = slices.Insert(groups, at, one); len(groups) <= maxRemovedGroups {
		return groups
	}
	// There is one group too many, so two or more neighbours are merged.
	merged := closestPair(groups)
	at = slices.IndexFunc(groups, func(g *boardpb.RemovedGroup) bool { return includes(merged, g) })
	end := at
	for ; end < len(groups) && includes(merged, groups[end]); end++ {
		absorb(merged, groups[end])
	}
	return slices.Replace(groups, at, end, merged)
}

// closestPair returns a new, empty group whose prefix covers the two neighbours that patterns are least likely to tell apart.
func closestPair(groups []*boardpb.RemovedGroup) *boardpb.RemovedGroup {
	best := &boardpb.RemovedGroup{}
	least := [3]int{MaxKeySegments + 1} // more than any real loss
	for i, g := range groups[1:] {      // groups[i] is the group before g
		if groups[i].Segments != g.Segments {
			continue
		}
		if prefix, loss := lossOfMerging(groups[i], g); slices.Compare(loss[:], least[:]) < 0 {
			best.Segments, best.Prefix, least = g.Segments, prefix, loss
		}
	}
	return best
}

// lossOfMerging returns the common prefix of two groups, and how much a merge would blur the counts. Losses compare element by
// element. The first element is the number of segments that the prefix leaves open, which keeps namespaces apart for as long as
// possible. The second is 1 if the merge joins families of keys, such as run1-… and run2-…. The third breaks ties. Across
// families it is the number of items, so small families merge first. Within a family it is lower for a longer common prefix.
func lossOfMerging(a, b *boardpb.RemovedGroup) (prefix string, loss [3]int) {
	n := 0
	for n < min(len(a.Prefix), len(b.Prefix)) && a.Prefix[n] == b.Prefix[n] {
		n++
	}
	prefix = a.Prefix[:n]
	openSegments := int(a.Segments) - strings.Count(prefix, "/")
	if strings.ContainsAny(a.Prefix[n:], "-_.") || strings.ContainsAny(b.Prefix[n:], "-_.") {
		return prefix, [3]int{openSegments, 1, int(min(a.Count+b.Count, math.MaxInt32))}
	}
	return prefix, [3]int{openSegments, 0, strings.LastIndexByte(prefix, '/') - n}
}

// groupPattern matches every key that a group may have counted.
func groupPattern(g *boardpb.RemovedGroup) Pattern {
	text := g.Prefix
	if !g.Whole {
		text += "*" + strings.Repeat("/*", int(g.Segments)-1-strings.Count(text, "/"))
	}
	return Pattern{text: text, segments: strings.Split(text, "/")}
}

// Removed bounds how many items of a pattern the board has removed. incomplete says that it may have
// removed more before it began to count.
func (b *Board) Removed(p Pattern) (atLeast, atMost uint64, incomplete bool) {
	removed, _ := removedTable.in(b.published).get(removedKey, b.at)
	for _, g := range removed.GetGroups() {
		switch keys := groupPattern(g); {
		case p.Covers(keys):
			atLeast, atMost = atLeast+g.Count, atMost+g.Count
		case p.Overlaps(keys):
			atMost += g.Count
		}
	}
	forgotUncounted := removed == nil && b.head.forgottenRev > 0 && !hidesUncountedRemovals(b)
	return atLeast, atMost, removed.GetIncomplete() || forgotUncounted
}

// LastRemovalPos is the place in the order of posting at which the board last removed an item that the reader's token may reach, or 0.
func (b *Board) LastRemovalPos() (pos uint64) {
	removed, _ := removedTable.in(b.published).get(removedKey, b.at)
	for _, g := range removed.GetGroups() {
		if b.Scope().Overlaps(groupPattern(g)) {
			pos = max(pos, g.RemovedPos)
		}
	}
	return pos
}

// removed copies the counts into a fork. It ignores the fork's rev, because no fork can be made at a rev before a removal.
func (f *forking) removed() {
	removedTable.walk(f.then, func(v *boardpb.Removed) bool { return f.carry("removed", v, 0) })
}

func (s *soundness) removed() {
	removed, _ := removedTable.on(s.b).get(removedKey)
	groups := removed.GetGroups()
	withinLimits := len(removed.GetRuns()) <= maxEndedRuns && len(groups) <= maxRemovedGroups
	sound := withinLimits && slices.IsSortedFunc(groups, compareGroups) && !slices.ContainsFunc(groups, isUnsoundGroup)
	s.must(sound, "its counts of removed items are not valid")
}

func isUnsoundGroup(g *boardpb.RemovedGroup) bool {
	fitsKeys := g.Segments <= MaxKeySegments && strings.Count(g.Prefix, "/") < int(g.Segments) && len(g.Prefix) <= MaxKeyBytes
	hasSoundCounts := g.Unfinished <= g.Count && g.Count < most/maxRemovedGroups
	return !fitsKeys || !hasSoundCounts
}
