package state

import (
	"cmp"
	"slices"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// An item's sources are the items that it needs, comes after, or was triggered by. An item may run although some of their results
// are missing: a source is parked, or somebody has accepted that one was removed or invalidated. These are the item's gaps. Each
// grant records them, so that the worker is told, and the result is then incomplete. A grant also records the first source whose
// result is incomplete, which is called a doubtful source, so that the mark passes down a chain of items. The next grant looks at
// the sources afresh, but keeps a mark that came through a trigger.
//
// The gate (lineage_start.go) keeps an item from starting on an outdated result. An item that was ready before feature level 7 has
// not passed it, so a grant looks for such results too, and marks the attempt as outdated.

// noteGaps stores in an item that is being granted what its input lacks.
func (x *Txn) noteGaps(old, l *boardpb.Lease) {
	if len(l.Needs)+len(l.After) == 0 && l.Lineage.GetGaps() == nil {
		return
	}
	gaps := x.gapsOf(l)
	if l.Lineage.GetWithdrawn() != 0 || x.JobWait(l.Key, "").GetOutdatedBy() != "" {
		gaps.OutdatedBy = cmp.Or(gaps.OutdatedBy, l.Key)
	}
	gaps.OutdatedBy = cmp.Or(gaps.OutdatedBy, l.Lineage.GetOutdatedJob())
	// The steps of earlier attempts may have used the inputs that this one lacks.
	before := l.Lineage.GetGaps()
	lacksMore := gaps.Gone > before.GetGone() || gaps.Invalidated > before.GetInvalidated()
	if lacksMore && takesGaps(l) && old != nil {
		x.StartAfresh(old)
	}
	gaps.Feeders = x.unfinishedFeeders(l)
	hasNone := gaps.Gone+gaps.PerhapsGone+gaps.Parked+gaps.Invalidated+gaps.Feeders == 0 && gaps.OutdatedBy == "" && gaps.DoubtfulSource == ""
	if hasNone && l.Lineage.GetGaps() == nil {
		return
	}
	lineage.Change(l, func(v *boardpb.Lineage) {
		if handsOnAnyResult(x) {
			gaps.Feeders = v.Gaps.Feeders // only those that a search has passed over
		}
		// OutdatedRev is the rev at which the item was marked as outdated. The old mark stays only if the item's trigger fired for
		// an outdated result. Otherwise this grant judges the item anew.
		if !lineage.CauseIsOutdated(v) {
			v.OutdatedRev = 0
		}
		v.Gaps = gaps
	})
}

// withLateGaps tells whether more inputs of an item were removed while it ran. If so, it returns a copy of the item that counts
// them under PerhapsGone. Otherwise it returns l.
func (x *Txn) withLateGaps(l *boardpb.Lease) (_ *boardpb.Lease, more bool) {
	then, now := l.Lineage.GetGaps(), x.gapsOf(l)
	more = now.Gone+now.PerhapsGone > then.GetGone()+then.GetPerhapsGone()
	if more {
		l = x.CloneLease(l)
		lineage.Change(l, func(v *boardpb.Lineage) { v.Gaps.PerhapsGone = now.Gone + now.PerhapsGone - v.Gaps.Gone })
	}
	return l, more
}

// gapsOf works out the gaps of an item from its sources as they are now. It also caches the item's needs in x, for DescribeNeeds.
func (x *Txn) gapsOf(l *boardpb.Lease) *boardpb.InputGaps {
	gaps := &boardpb.InputGaps{}
	x.needsOf = l
	x.needs = slices.Grow([]*boardpb.Need(nil), len(l.Needs))
	patterns := widestPatterns(l.After)
	var counted map[string]bool // a key may be among both the needs and the after
	for source := range lineage.Sources(l) {
		x.s.budget.Spend(limits.ReadWork)
		outdated, doubtful := false, false
		switch {
		case source.Link == lineage.Trigger:
			outdated = lineage.CauseIsOutdated(l.Lineage)
			if lineage.CauseIsDoubtful(l) {
				gaps.DoubtfulSource = l.Lineage.Gaps.DoubtfulSource
			}
		case source.IsPattern():
			counts := x.afterGroup(source.Name).now()
			outdated, doubtful = counts.outdated > 0, counts.doubtful > 0
		default:
			item := x.itemOf(l, source)
			if source.Link == lineage.Needs {
				x.needs = append(x.needs, describeNeed(source.Name, item))
			}
			outdated = lineage.StandingOf(item) == lineage.Outdated
			invalidated := lineage.StandingOf(item) == lineage.Invalidated
			doubtful = lineage.HasDoubtfulResult(item)
			gone := item == nil || x.lostResult(item)
			parked := item.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED
			isGap := gone || parked || invalidated
			// Each gap counts once. One that a pattern matches is counted with that pattern, below.
			if !isGap || counted[source.Name] || slices.ContainsFunc(patterns, func(p Pattern) bool { return p.Match(source.Name) }) {
				break
			}
			if counted == nil {
				counted = map[string]bool{}
			}
			counted[source.Name] = true
			switch {
			case gone:
				gaps.Gone++
			case invalidated:
				gaps.Invalidated++
			default:
				gaps.Parked++
			}
		}
		if outdated {
			gaps.OutdatedBy = cmp.Or(gaps.OutdatedBy, source.Name)
		}
		if doubtful && !doubtsStopAtFirstResult(x) {
			gaps.DoubtfulSource = cmp.Or(gaps.DoubtfulSource, source.Name)
		}
	}
	for i, p := range patterns {
		gone, perhaps := x.goneSince(p, x.firstInputRun(l, p))
		if slices.ContainsFunc(patterns[:i], p.Overlaps) { // an earlier pattern may have counted the same items
			gone, perhaps = 0, perhaps+gone
		}
		gaps.Gone += gone
		gaps.PerhapsGone += perhaps
		counts := x.afterGroup(p.text).now()
		gaps.Parked += uint64(counts.parked)
		gaps.Invalidated += uint64(counts.invalidated)
	}
	return gaps
}

func describeNeed(key string, item *boardpb.Lease) *boardpb.Need {
	if lineage.StandingOf(item) == lineage.Invalidated { // the job runs without it
		return &boardpb.Need{Key: key, Purged: true}
	}
	return &boardpb.Need{Key: key, ResultRef: item.GetResultRef(), Purged: item == nil}
}

// DescribeNeeds lists the needs of an item, which may be nil, for its grant. For a new grant it returns the list that gapsOf has
// cached.
func (x *Txn) DescribeNeeds(l *boardpb.Lease) (needs []*boardpb.Need) {
	if l != nil && l == x.needsOf {
		x.needsOf = nil
		return x.needs
	}
	for _, key := range l.GetNeeds() {
		needs = append(needs, describeNeed(key, x.itemOf(l, lineage.Source{Link: lineage.Needs, Name: key})))
	}
	return needs
}

// widestPatterns returns the patterns in an item's After list, without those that another pattern in the list covers.
func widestPatterns(after []string) (patterns []Pattern) {
	Patterns(after, func(entry string, _ uint32) {
		p, _ := ParsePattern(entry)
		if !slices.ContainsFunc(patterns, func(other Pattern) bool { return other.Covers(p) }) {
			patterns = append(slices.DeleteFunc(patterns, p.Covers), p)
		}
	})
	return patterns
}

// lostResult tells whether the result of a done item had a key of its own, which was deleted or purged since.
func (x *Txn) lostResult(l *boardpb.Lease) bool {
	key, version := splitRef(l.GetResultRef())
	if key == "" || key == l.Key {
		return false
	}
	k := x.Before(key)    // the key as it was before this Txn
	if l.Rev == x.Rev() { // this Txn has completed the item, so only the Txn has its result
		k = x.Key(key)
	}
	if keyWasDeleted := k == nil || version < k.deleted(); keyWasDeleted {
		return true
	}
	// A version that has left the key's history may still be "spared": kept because an item refers to it.
	return !k.Retains(version) && !x.b.spares(key, version)
}

// NoteLostResults runs before a key is deleted or purged. It counts the results under that key as gone, although their items stay.
func (x *Txn) NoteLostResults(key string) {
	if !x.countsLostResults() {
		return
	}
	x.AnyHeader(key, func(e *boardpb.Entry) bool {
		x.NoteLostResult(e)
		return false // so that AnyHeader visits every version
	})
}

func (x *Txn) countsLostResults() bool {
	return !x.b.lineage.runs.patterns.empty() || x.b.after.followed > 0 && !handsOnAnyResult(x)
}

// NoteLostResult is NoteLostResults for one version.
func (x *Txn) NoteLostResult(e *boardpb.Entry) {
	l := x.Lease(e.ForClaim.GetKey())
	resultKey, version := splitRef(l.GetResultRef())
	if resultKey == e.Key && version == e.Version && x.countsLostResults() {
		x.countGone(l)
		x.recheckFollowers(l.Key)
	}
}
