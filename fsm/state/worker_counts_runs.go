package state

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// The cost of a run is that of a job and its descendants. Retention removes the children first, so a removed child leaves its
// counts with its parent. A child knows its parent only by the sum of a key (see parentLink). So each job that has had a child has
// a second record in the table of counts, under that sum, until its own item goes.

// The bounds of that record. Further folders share a wider pattern, and further names make the record incomplete.
const maxRemovedPatterns, maxRemovedNames = 8, 64

// runCountsID begins with a byte that no key has.
func runCountsID(keySum uint64) string { return "\x00" + numberKey(keySum) }

func idOfCounts(v *boardpb.ItemCounts) string {
	if v.GetRun() != nil {
		return runCountsID(leaseinfo.ParentSum(v.Key))
	}
	return v.GetKey()
}

func runCountsMemory(run *boardpb.RunCounts) (bytes int) {
	const recordMemory, patternMemory, sumMemory = 128, 112, 128
	if run == nil {
		return 0
	}
	for _, r := range run.Removed {
		bytes += patternMemory + int(allocated(uint64(len(r.Pattern)))) + sumMemory*len(r.Sums)
	}
	return recordMemory + bytes
}

// RunCounts returns what the removed descendants of an item have counted. It is nil unless the item's job has posted a child, or
// lost an item that it waited for, at feature level 7 or higher.
func (b *Board) RunCounts(l *boardpb.Lease) *boardpb.RunCounts {
	v, _ := countsTable.in(b.published).get(runCountsID(leaseinfo.ParentSum(l.Key)), b.at)
	if v.GetKey() != l.Key || v.Run.PostedPos != l.PostedPos {
		return nil
	}
	return v.Run
}

// HasRunCounts tells whether RunCounts has a record for any item.
func (b *Board) HasRunCounts() (has bool) {
	countsTable.in(b.published).ascend("", b.at, func(_ string, v *boardpb.ItemCounts) bool {
		has = v.Run != nil // these come first
		return false
	})
	return has
}

// runCounts returns the record of the item to which a link leads, or nil.
func (x *Txn) runCounts(to parentLink) *boardpb.ItemCounts {
	v := x.ItemCounts(runCountsID(to.sum))
	if v == nil || to.pos < v.Run.PostedPos {
		return nil
	}
	return v
}

// ownRunCounts returns the record of an item, or nil.
func (x *Txn) ownRunCounts(l *boardpb.Lease) *boardpb.ItemCounts {
	if isEmpty(x, countsTable) { // this spares most boards the hash of the key
		return nil
	}
	return x.runCounts(linkTo(l))
}

func (x *Txn) ensureRunCounts(job *boardpb.Lease) {
	if job.GetPosted() && x.ownRunCounts(job) == nil {
		run := &boardpb.RunCounts{PostedPos: job.PostedPos, Incomplete: x.mayHaveLostUncounted(job)}
		x.PutItemCounts(&boardpb.ItemCounts{Key: strings.Clone(job.Key), Run: run})
	}
}

// countUnder runs before a child links to parent. The child's cost moves with it, so the run that loses it is incomplete.
func (x *Txn) countUnder(parent, child *boardpb.Lease) {
	x.ensureRunCounts(parent)
	if IsParent(parent, child) {
		return
	}
	if loser := x.runCounts(parentLinkOf(child)); loser != nil && !loser.Run.Incomplete {
		loser = proto.CloneOf(loser)
		loser.Run.Incomplete = true
		x.PutItemCounts(loser)
	}
	if loser := x.runCounts(parentLinkOf(child)); loser != nil && x.Awaited(loser.Key, "", child.Key) == nil {
		x.noteLeaving(loser, child)
	}
}

// mayHaveLostUncounted is for an item without a record. Any children of it are from before feature level 7, when a removed one
// left no counts.
func (x *Txn) mayHaveLostUncounted(l *boardpb.Lease) bool {
	if x.JobWait(l.Key, "").GetLost() {
		return true
	}
	removed, _ := lookup(x, removedTable, removedKey)
	isLater := func(g *boardpb.RemovedGroup) bool { return g.RemovedPos > l.PostedPos }
	return slices.ContainsFunc(removed.GetGroups(), isLater) && x.HasChildren(l)
}

// handUpCounts runs when an item is removed, and gives heir what it and its removed descendants have counted, and where their
// events ended.
func (x *Txn) handUpCounts(l *boardpb.Lease, heir parentLink) {
	own := x.ownRunCounts(l)
	if own != nil {
		countsTable.put(x, idOfCounts(own), nil, true)
	}
	if heir.sum == 0 {
		return
	}
	old := x.runCounts(heir)
	if old == nil { // the parent is gone, or is from before feature level 7
		return
	}
	item := x.ItemCounts(l.Key)
	isIncomplete := own.GetRun().GetIncomplete() || own == nil && x.mayHaveLostUncounted(l)
	x.s.budget.Spend(limits.ReadWork * (1 + len(old.Run.Removed)))
	v := proto.CloneOf(old)
	v.Run.Incomplete = v.Run.Incomplete || isIncomplete
	pattern := patternBeside(l.Key)
	for _, a := range item.GetAttempts() {
		for i, n := range a.Values {
			addRemoved(v.Run, pattern, item.Names[i], n)
		}
	}
	noteLastEvents(v.Run, pattern, x.lastEventsOf(l, own != nil))
	for _, r := range own.GetRun().GetRemoved() {
		noteLastEvents(v.Run, r.Pattern, lastEventsIn(r))
		for _, c := range r.Sums {
			addRemoved(v.Run, r.Pattern, c.Name, c.Value)
		}
	}
	x.PutItemCounts(v)
}

func addRemoved(run *boardpb.RunCounts, pattern, name string, n float64) {
	r := removedUnder(run, pattern)
	switch at := slices.IndexFunc(r.Sums, func(c *boardpb.Count) bool { return c.Name == name }); {
	case at >= 0:
		r.Sums[at].Value = toNineDecimals(r.Sums[at].Value + n)
	case len(r.Sums) < maxRemovedNames:
		r.Sums = append(r.Sums, &boardpb.Count{Name: name, Value: n})
	default:
		run.Incomplete = true
	}
}

// removedUnder returns the sums to which those of a pattern's keys belong. If there is no room for the pattern, it widens the one
// that is most like it. That can only hide sums from a limited token, and never show it more.
func removedUnder(run *boardpb.RunCounts, pattern string) *boardpb.RemovedCounts {
	var nearest *boardpb.RemovedCounts
	var shared string
	for _, r := range run.Removed {
		if r.Pattern == pattern {
			return r
		}
		if folder := sharedFolder(r.Pattern, pattern); nearest == nil || len(folder) > len(shared) {
			nearest, shared = r, folder
		}
	}
	if len(run.Removed) < maxRemovedPatterns {
		run.Removed = append(run.Removed, &boardpb.RemovedCounts{Pattern: strings.Clone(pattern)})
		return run.Removed[len(run.Removed)-1]
	}
	nearest.Pattern = shared + "**"
	return nearest
}

// sharedFolder is the longest beginning of two patterns that ends in a slash, or "". Their only stars are at their ends.
func sharedFolder(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:strings.LastIndexByte(a[:n], '/')+1]
}

func isSoundRunCounts(v *boardpb.ItemCounts) bool {
	isBadSum := func(c *boardpb.Count) bool { return isBadCountName(c.GetName()) || isBadTotal(c.Value) }
	isBad := func(r *boardpb.RemovedCounts) bool {
		return len(r.GetSums()) > maxRemovedNames || slices.ContainsFunc(r.GetSums(), isBadSum)
	}
	return v.Run == nil || len(v.Attempts) == 0 && len(v.Run.Removed) <= maxRemovedPatterns && !slices.ContainsFunc(v.Run.Removed, isBad)
}

// toNineDecimals keeps the rounding errors of many additions from adding up.
func toNineDecimals(n float64) float64 {
	whole, fraction := math.Modf(n)
	return whole + math.Round(fraction*nanosPerUnit)/nanosPerUnit
}
