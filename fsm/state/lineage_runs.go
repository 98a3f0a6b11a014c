package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A follower, which is an item that comes after a pattern, must learn exactly how many of its inputs were removed. The board's
// general counts of removed items cannot tell that, so each such pattern has a record with counts of its own.
//
// A pipeline may run again and again under the same keys, so the record counts run by run. A run ends when the last
// pending follower of the pattern is completed. A follower is told only of the removals in its own run and in later ones, unless
// items of earlier runs are left. Those are its inputs too, so the oldest such run then counts as its own.
//
// In this file, an entry is such a pattern, as it stands in a follower's After list.

var runsTable = new(plainTable[*boardpb.PatternRuns]) // constant: the table, indexed by pattern

const (
	maxRuns       = 16
	maxUnusedRuns = 64 // how many records without a follower stay, for the next follower with the same pattern
	runMemory     = 96
)

type runIndex struct {
	patterns  patternMap[Pattern] // one for each record of runsTable
	followers followerCounts      // for each pattern, how many items of any status have it in their After
	unused    stringSet           // the records whose pattern is not in followers, by their Rev and then their pattern
	memory    int                 // runMemory bytes for each run of each record
}

func (e *encoder) patternRuns(board string, v *boardpb.PatternRuns) Sum {
	e.start('z', board)
	e.message(v, nil)
	return e.sum()
}

func (b *board) runsOf(entry string) *boardpb.PatternRuns {
	v, _ := runsTable.on(b).get(entry)
	return v
}

func (x *Txn) commitRuns(at uint64) {
	for _, ch := range runsTable.staged(x).list {
		x.b.followRuns(x.b.runsOf(ch.key), ch.v)
	}
	commitPlain(x, at, runsTable, (*encoder).patternRuns)
	for _, ch := range runsTable.staged(x).list {
		x.b.followSparing(ch.key)
	}
}

// followRuns updates the index when the record old is replaced by v. Either may be nil.
func (b *board) followRuns(old, v *boardpb.PatternRuns) {
	index := &b.lineage.runs
	index.memory += runMemory * (len(v.GetRuns()) - len(old.GetRuns()))
	switch {
	case old == nil && v != nil:
		if p, why := ParsePattern(v.Pattern); why == "" { // a bad pattern comes only from a forged file, which is refused later
			index.patterns.add(p, p)
			b.followUnusedRuns(v)
		}
	case old != nil && v == nil:
		p, _ := ParsePattern(old.Pattern)
		index.patterns.remove(p)
		index.unused.Delete(revKey(old.Rev, old.Pattern))
	}
}

func (b *board) followUnusedRuns(v *boardpb.PatternRuns) {
	switch index := &b.lineage.runs; {
	case v == nil:
	case index.followers[v.Pattern] == 0:
		index.unused.Insert(revKey(v.Rev, v.Pattern))
	default:
		index.unused.Delete(revKey(v.Rev, v.Pattern))
	}
}

func (b *board) countFollowersOfRuns(l *boardpb.Lease, sign int) {
	Patterns(l.GetAfter(), func(entry string, _ uint32) {
		b.lineage.runs.followers.add(entry, sign)
		b.followUnusedRuns(b.runsOf(entry))
	})
}

// trimRuns drops some of the oldest records whose pattern no follower has.
func (x *Txn) trimRuns() {
	surplus := min(x.b.lineage.runs.unused.Len()-maxUnusedRuns, PurgePerStep)
	if surplus <= 0 {
		return
	}
	x.b.lineage.runs.unused.Scan(func(at string) bool {
		if _, entry := splitRevKey(at); runsTable.staged(x).lookup(entry) == nil {
			x.s.budget.Spend(limits.ChangeWork)
			const drop = true
			runsTable.put(x, entry, nil, drop)
		}
		surplus--
		return surplus > 0
	})
}

// runs returns the record of a pattern. A new one begins with what the board's general counts of removed items know.
func (x *Txn) runs(entry string) *boardpb.PatternRuns {
	if v, found := lookup(x, runsTable, entry); found {
		return v
	}
	p, _ := ParsePattern(entry)
	first := &boardpb.PatternRun{Begun: true}
	removed, _ := lookup(x, removedTable, removedKey)
	for _, g := range removed.GetGroups() {
		switch keys := groupPattern(g); {
		case p.Covers(keys):
			first.Gone += g.Count - g.Unfinished
		case g.DoneWallMs != 0 && p.Overlaps(keys): // DoneWallMs is 0 once the run of these items is over
			first.PerhapsGone += g.Count - g.Unfinished
		}
	}
	x.s.budget.Spend(limits.ChangeWork + limits.ReadWork*len(removed.GetGroups()))
	v := &boardpb.PatternRuns{Pattern: strings.Clone(entry), Runs: []*boardpb.PatternRun{first}, Rev: x.Head()}
	runsTable.put(x, v.Pattern, v, false)
	return v
}

// editRuns stages the record of a pattern, and returns it to be changed.
func (x *Txn) editRuns(entry string) *boardpb.PatternRuns {
	v := x.runs(entry)
	if runsTable.staged(x).lookup(entry) == nil {
		x.s.budget.Spend(limits.ChangeWork + limits.ReadWork*len(v.Runs))
		v = proto.CloneOf(v)
		runsTable.put(x, v.Pattern, v, false)
	}
	return v
}

// lastRun is the index of the newest run that passes a test, or 0 if none does.
func lastRun(v *boardpb.PatternRuns, test func(*boardpb.PatternRun) bool) int {
	i := len(v.Runs) - 1
	for i > 0 && !test(v.Runs[i]) {
		i--
	}
	return i
}

// joinRuns is called when a follower is posted, edited or retried. It lowers SparesAfterRev to the start of the follower's run.
// Retention may keep the items that were done after that rev, for the follower's sake (see lineage_spared.go).
func (x *Txn) joinRuns(follower *boardpb.Lease) {
	Patterns(follower.After, func(entry string, _ uint32) {
		v := x.editRuns(entry)
		own := v.Runs[lastRun(v, func(run *boardpb.PatternRun) bool { return run.FromPos <= follower.PostedPos })]
		v.SparesAfterRev = min(v.SparesAfterRev, own.AfterRev)
	})
}

// ownRun is the index of a follower's own run of a pattern.
func (x *Txn) ownRun(follower *boardpb.Lease, entry string) int {
	// A follower may be retried for each night's new items, and so leave its first run behind. It does not if old items were redone.
	return lastRun(x.runs(entry), func(run *boardpb.PatternRun) bool {
		isNewNight := !run.Redoes && run.FromPos <= follower.Lineage.GetAfterPos() && !handsOnAnyResult(x)
		return run.Begun && (run.FromPos <= follower.PostedPos || isNewNight)
	})
}

// firstInputRun is the index of the oldest run that a held follower gets items of. It makes retention spare those.
func (x *Txn) firstInputRun(follower *boardpb.Lease, p Pattern) int {
	own := x.ownRun(follower, p.text)
	first := own
	for x.hasEarlierItems(p, first) {
		first--
	}
	if rev := x.runs(p.text).Runs[first].AfterRev; first < own && rev < x.runs(p.text).SparesAfterRev {
		x.editRuns(p.text).SparesAfterRev = rev
	}
	return first
}

// goneSince counts the removed items of a run and the later ones.
func (x *Txn) goneSince(p Pattern, first int) (gone, perhaps uint64) {
	for _, run := range x.runs(p.text).Runs[first:] {
		gone, perhaps = gone+run.Gone, perhaps+run.PerhapsGone
	}
	return gone, perhaps
}

// hasEarlierItems tells whether an item that was done before a run is still an input. Such items can only get fewer, so the run
// notes how far the search has got, and all its followers together pass each key once.
func (x *Txn) hasEarlierItems(p Pattern, index int) bool {
	if index == 0 || handsOnAnyResult(x) {
		return false
	}
	run, found := x.runs(p.text).Runs[index], aboveAllKeys
	leaseTable.on(x.b).index.Ascend(max(p.Prefix(), run.EarlierFrom), func(key string, r *Record[storedLease]) bool {
		x.s.budget.Spend(limits.KeyWork)
		if r.newest().now.Rev <= run.AfterRev && p.Match(key) {
			x.s.budget.Spend(limits.ReadWork)
			if l := x.Lease(key); Covers(p, l) && lineage.StandingOf(l) == lineage.Good && !x.lostResult(l) {
				found = strings.Clone(key)
			}
		}
		return found == aboveAllKeys && strings.HasPrefix(key, p.Prefix())
	})
	if found != run.EarlierFrom {
		x.editRuns(p.text).Runs[index].EarlierFrom = found
	}
	return found != aboveAllKeys
}

// lostSincePosted tells whether an input was removed from a follower's run after the follower was posted. Of earlier removals the
// board cannot tell whether they belong to that run, so those only make the result incomplete.
func (x *Txn) lostSincePosted(follower *boardpb.Lease, entry string) bool {
	runs := x.runs(entry).Runs[x.ownRun(follower, entry):]
	return slices.ContainsFunc(runs, func(run *boardpb.PatternRun) bool { return run.RemovedPos > follower.PostedPos })
}

// eachRunsOf calls each for the patterns with a record that cover an item, in their order.
func (x *Txn) eachRunsOf(l *boardpb.Lease, each func(entry string)) {
	entries := make([]string, 0, 4)
	x.b.lineage.runs.patterns.matching(l.Key, func(p Pattern) {
		x.s.budget.Spend(limits.KeyWork)
		if Covers(p, l) {
			entries = append(entries, p.text)
		}
	})
	slices.Sort(entries)
	for _, entry := range entries {
		each(entry)
	}
}

// beginRuns is called when an item is completed. For each pattern that covers the item, it marks the newest run as begun.
func (x *Txn) beginRuns(l *boardpb.Lease) {
	x.eachRunsOf(l, func(entry string) {
		last := len(x.runs(entry).Runs) - 1
		run := x.runs(entry).Runs[last]
		redoes := run.Redoes || l.PostedPos < run.FromPos && !handsOnAnyResult(x)
		if !run.Begun || redoes != run.Redoes {
			run = x.editRuns(entry).Runs[last]
			run.Begun, run.Redoes = true, redoes
		}
	})
}

// endRuns is called when a held follower is completed. It ends the run of each pattern that has no other pending follower. The
// items that were already done when the follower was granted belong to the run that ends.
func (x *Txn) endRuns(follower *boardpb.Lease) {
	Patterns(follower.After, func(entry string, _ uint32) {
		if x.FollowerCount(entry) > 1 { // parked followers do not count here, or a forgotten one would merge all later runs
			return
		}
		v := x.editRuns(entry)
		// Retention need no longer keep the items of the run that ends.
		v.SparesAfterRev = lineage.StatusRev(follower)
		if !v.Runs[len(v.Runs)-1].Begun { // no item was done in the newest run, so it can serve as the next one
			return
		}
		v.Runs = append(v.Runs, &boardpb.PatternRun{FromPos: x.NextQueuePos(), AfterRev: lineage.StatusRev(follower)})
		// The two oldest runs are merged. A follower of the merged run may or may not have missed the items of the older one, so
		// those count as perhaps gone.
		if len(v.Runs) > maxRuns {
			oldest, next := v.Runs[0], v.Runs[1]
			oldest.PerhapsGone += oldest.Gone + next.PerhapsGone
			oldest.Gone, oldest.RemovedPos = next.Gone, max(oldest.RemovedPos, next.RemovedPos)
			v.Runs = slices.Delete(v.Runs, 1, 2)
		}
	})
}

// countGone counts an item whose record or result is being removed. l may be nil.
func (x *Txn) countGone(l *boardpb.Lease) {
	if x.b.lineage.runs.patterns.empty() || !isDone(l) || x.lostResult(l) { // a lost result was counted when it was lost
		return
	}
	if x.hasErasedResultKey(l) {
		return
	}
	if lineage.StandingOf(l) == lineage.Moot { // it is nobody's input
		return
	}
	x.eachRunsOf(l, func(entry string) {
		v := x.editRuns(entry)
		run := v.Runs[lastRun(v, func(run *boardpb.PatternRun) bool { return run.AfterRev < lineage.StatusRev(l) })]
		run.Gone++
		if !handsOnAnyResult(x) {
			run.RemovedPos = x.NextQueuePos()
		}
		x.handOverInvalidations(l, entry)
		x.handOverSources(l, entry)
	})
}

// patternRuns copies the records into a fork, without the runs that began after the fork's rev. The counts need no correction,
// because a board cannot be forked at a rev before a removal.
func (f *forking) patternRuns() {
	runsTable.walk(f.then, func(v *boardpb.PatternRuns) bool {
		v = proto.CloneOf(v)
		v.Runs = v.Runs[:1+lastRun(v, func(run *boardpb.PatternRun) bool { return run.AfterRev < f.then.Rev() })]
		v.SparesAfterRev = min(v.SparesAfterRev, v.Runs[len(v.Runs)-1].AfterRev)
		for _, run := range v.Runs { // an item that was sent back since may be done in the fork
			run.EarlierFrom = ""
		}
		return f.carry("pattern_runs", v, 0)
	})
}

func (s *soundness) patternRuns() {
	runsTable.on(s.b).scan(func(entry string, r *Record[*boardpb.PatternRuns]) bool {
		n := len(r.newest().Runs)
		isPattern := entry != "" && isPatternOrEmpty(entry)
		return s.must(isPattern && n > 0 && n <= maxRuns, "the runs of %q are not valid", entry)
	})
}
