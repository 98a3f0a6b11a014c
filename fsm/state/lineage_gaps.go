package state

import (
	"cmp"
	"slices"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/lineage"
)

// An item may run although some of its inputs are missing: they were removed, or are parked, or are outdated because
// they were made from a result that was sent back. These are its gaps. Each grant records them, so that the worker is told.
// A grant also records the first source whose result has a warning. That gives the item's own result a warning, which so
// passes down a chain of items. The next grant looks at the sources afresh.

// noteGaps stores in an item that is being granted what its input lacks.
func (x *Txn) noteGaps(l *boardpb.Lease) {
	if len(l.Needs)+len(l.After) == 0 && l.Lineage.GetGaps() == nil {
		return
	}
	gaps := x.gapsOf(l)
	hasNone := gaps.Gone+gaps.PerhapsGone+gaps.Parked == 0 && gaps.OutdatedBy == "" && gaps.DoubtfulSource == ""
	if hasNone && l.Lineage.GetGaps() == nil {
		return
	}
	lineage.Change(l, func(v *boardpb.Lineage) {
		if gaps.Feeders = v.Gaps.Feeders; !lineage.CauseIsOutdated(v) {
			v.OutdatedRev = 0 // the item is outdated from this grant on, and not from a later rev
		}
		v.Gaps = gaps
	})
}

// withLateGaps returns an item that also counts the inputs which were removed while it ran, and tells whether there are any.
func (x *Txn) withLateGaps(l *boardpb.Lease) (_ *boardpb.Lease, more bool) {
	then, now := l.Lineage.GetGaps(), x.gapsOf(l)
	if more = now.Gone+now.PerhapsGone > then.GetGone()+then.GetPerhapsGone(); more {
		l = x.CloneLease(l)
		lineage.Change(l, func(v *boardpb.Lineage) { v.Gaps.PerhapsGone = now.Gone + now.PerhapsGone - v.Gaps.Gone })
	}
	return l, more
}

// gapsOf works out the gaps of an item from its sources as they are now. It also notes the needs for DescribeNeeds.
func (x *Txn) gapsOf(l *boardpb.Lease) *boardpb.InputGaps {
	gaps := &boardpb.InputGaps{}
	x.needsOf, x.needs = l, slices.Grow([]*boardpb.Need(nil), len(l.Needs))
	patterns := widestPatterns(l.After)
	var counted map[string]bool // a key may be among both the needs and the after
	for source := range lineage.Sources(l) {
		x.s.budget.Spend(budget.Read)
		outdated, doubtful := false, false
		switch {
		case source.Link == lineage.Trigger:
			outdated = lineage.CauseIsOutdated(l.Lineage)
		case source.IsPattern():
			counts := x.afterGroup(source.Name).now()
			outdated, doubtful = counts.outdated > 0, counts.doubtful > 0
		default:
			item := x.itemOf(l, source)
			if source.Link == lineage.Needs {
				x.needs = append(x.needs, describeNeed(source.Name, item))
			}
			outdated = isDone(item) && lineage.OutdatedBy(item) != ""
			doubtful = lineage.HasDoubtfulResult(item)
			gone, parked := item == nil || x.lostResult(item), item.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED
			isGap := gone || parked
			if !isGap || counted[source.Name] || slices.ContainsFunc(patterns, func(p Pattern) bool { return p.Match(source.Name) }) {
				break
			}
			if counted == nil {
				counted = map[string]bool{}
			}
			if counted[source.Name] = true; gone {
				gaps.Gone++
			} else {
				gaps.Parked++
			}
		}
		if outdated {
			gaps.OutdatedBy = cmp.Or(gaps.OutdatedBy, source.Name)
		}
		if doubtful && x.AtLevel(Level6) {
			gaps.DoubtfulSource = cmp.Or(gaps.DoubtfulSource, source.Name)
		}
	}
	for i, p := range patterns {
		gone, perhaps := x.goneFor(l, p.text)
		if slices.ContainsFunc(patterns[:i], p.Overlaps) { // they may have counted the same items
			gone, perhaps = 0, perhaps+gone
		}
		gaps.Gone, gaps.PerhapsGone = gaps.Gone+gone, gaps.PerhapsGone+perhaps
		gaps.Parked += uint64(x.afterGroup(p.text).now().parked)
	}
	return gaps
}

func describeNeed(key string, item *boardpb.Lease) *boardpb.Need {
	return &boardpb.Need{Key: key, ResultRef: item.GetResultRef(), Purged: item == nil}
}

// DescribeNeeds lists the needs of an item, which may be nil, for its grant. A new grant has just read them for its gaps.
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

// widestPatterns are the patterns of after that no other one covers.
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
	k := x.Before(key)
	if l.Rev == x.Rev() { // this Txn has completed it
		k = x.Key(key)
	}
	if keyWasDeleted := k == nil || version < k.deleted(); keyWasDeleted {
		return true
	}
	return !k.Retains(version) && !x.b.spares(key, version)
}

// NoteLostResults runs before a key is deleted or purged. It counts the results under that key as gone, although their items stay.
func (x *Txn) NoteLostResults(key string) {
	if x.b.lineage.runs.patterns.empty() {
		return
	}
	x.AnyHeader(key, func(e *boardpb.Entry) bool {
		l := x.Lease(e.ForClaim.GetKey())
		if resultKey, version := splitRef(l.GetResultRef()); resultKey == key && version == e.Version {
			x.countGone(l)
		}
		return false
	})
}
