package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Two indexes lead from a prerequisite to its dependents: neededBy to the unfinished ones, and onceNeededBy to those that are done
// or cancelled. To end an item therefore moves one link for each of its needs. A batch that completes many "wide" items, which have
// long lists, would take too long for that. So their links lie in a third index and stay there, and readers merge it in.
// Only the link of the greatest need is in the first two indexes as well. A walk thereby meets a pair of a later head exactly when it
// would in a single index, and spends the same work budget, as the replay of an older log requires.

// wideNeeds is the fewest needs that make an item wide.
const wideNeeds = 64

// wideIndex has the links of the wide items.
type wideIndex struct {
	links                      // from each need to the committed wide items that have it, whatever their status
	ended      map[string]bool // the keys of those that are done or cancelled; no value is false
	unfinished int             // how many others there are; at 0, a walk over unfinished dependents skips this index
}

// pairIndex is a sorted set of texts of the form HEAD NUL KEY. A walk must stop at the first pair of a later head.
type pairIndex interface {
	Ascend(from string, each func(pair string) bool)
}

func eachKeyOf(index pairIndex, head string, each func(key string) bool) {
	prefix := head + "\x00"
	index.Ascend(prefix, func(pair string) bool {
		key, found := strings.CutPrefix(pair, prefix)
		return found && each(key)
	})
}

func hasHead(index pairIndex, head string) (found bool) {
	eachKeyOf(index, head, func(string) bool {
		found = true
		return false
	})
	return found
}

// dependentsIndex is the pairIndex of either the unfinished or the ended dependents.
type dependentsIndex struct {
	b     *board
	ended bool
}

func (b *board) activeDependents() dependentsIndex { return dependentsIndex{b: b} }
func (b *board) endedDependents() dependentsIndex  { return dependentsIndex{b: b, ended: true} }

func (d dependentsIndex) Ascend(from string, each func(pair string) bool) {
	narrow := &d.b.neededBy.pairs
	if d.ended {
		narrow = &d.b.onceNeededBy.pairs
	}
	if d.b.wide == nil || !d.ended && d.b.wide.unfinished == 0 {
		narrow.Ascend(from, each)
		return
	}
	mergeWide(narrow, &d.b.wide.pairs, from, func(key string) bool { return d.b.wide.ended[key] == d.ended }, each)
}

// mergeWide visits the pairs of one head in order, starting at from, and then one of a later head if there is any. It takes those of
// wide whose keys are wanted. Either set may be nil.
func mergeWide(narrow, wide *stringSet, from string, wanted func(key string) bool, each func(pair string) bool) {
	prefix := from[:strings.IndexByte(from, 0)+1]
	more := true
	// wideUpTo visits the wide pairs that come before end, or with "" all that are left. So a walk that stops early has not
	// passed over unwanted ones beyond that place.
	wideUpTo := func(end string) {
		if wide == nil {
			return
		}
		wide.Ascend(from, func(pair string) bool {
			key, isOfHead := strings.CutPrefix(pair, prefix)
			isDue := isOfHead && (end == "" || pair < end)
			more = !isDue || !wanted(key) || each(pair)
			return isDue && more
		})
	}
	if narrow != nil {
		narrow.Ascend(from, func(pair string) bool {
			wideUpTo(pair)
			more, from = more && each(pair) && strings.HasPrefix(pair, prefix), pair+"\x00"
			return more
		})
	}
	if more {
		wideUpTo("")
	}
}

func isWide(l *boardpb.Lease) bool { return len(l.GetNeeds()) >= wideNeeds }

func withGreatestNeed(l *boardpb.Lease) *boardpb.Lease {
	l = CloneLease(l)
	l.Needs = []string{slices.Max(l.Needs)}
	return l
}

// followNeeds updates the indexes after a committed change of an item. Either state may be nil.
func (b *board) followNeeds(key string, old, l *boardpb.Lease) {
	if len(old.GetNeeds())+len(l.GetNeeds()) == 0 {
		return
	}
	var oldWide, newWide *boardpb.Lease
	if isWide(old) {
		old, oldWide = withGreatestNeed(old), old
	}
	if isWide(l) {
		l, newWide = withGreatestNeed(l), l
	}
	b.relink(&b.neededBy, activeNeeds, key, old, l)
	b.relink(&b.onceNeededBy, endedNeeds, key, old, l)
	if oldWide == nil && newWide == nil {
		return
	}
	if b.wide == nil {
		b.wide = &wideIndex{ended: map[string]bool{}}
	}
	b.wide.unfinished += min(len(activeNeeds(newWide)), 1) - min(len(activeNeeds(oldWide)), 1)
	if isAnotherItem := oldWide.GetPostedPos() != newWide.GetPostedPos(); isAnotherItem {
		b.relink(&b.wide.links, (*boardpb.Lease).GetNeeds, key, oldWide, nil)
		oldWide = nil
	}
	b.relink(&b.wide.links, (*boardpb.Lease).GetNeeds, key, oldWide, newWide)
	if len(endedNeeds(newWide)) > 0 {
		b.wide.ended[strings.Clone(key)] = true
	} else {
		delete(b.wide.ended, key)
	}
}

func (b *board) relink(index *links, list func(*boardpb.Lease) []string, key string, old, l *boardpb.Lease) {
	if sameNeeds(old, l, list) {
		return
	}
	for _, need := range list(old) {
		index.remove(need, key)
	}
	for _, need := range list(l) {
		b.meter.spend(1)
		index.add(need, key)
	}
}

// eachActiveNeed visits the links of all unfinished dependents.
func (b *board) eachActiveNeed(each func(need, key string)) {
	eachPair(&b.neededBy.pairs, "", func(need, key string) bool {
		each(need, key)
		return true
	})
	if b.wide == nil {
		return
	}
	eachPair(&b.wide.pairs, "", func(need, key string) bool {
		if !b.wide.ended[key] && !b.neededBy.pairs.Contains(need+"\x00"+key) {
			each(need, key)
		}
		return true
	})
}

func (b *board) publishWide() *stringSet {
	if b.wide == nil {
		return nil
	}
	return b.wide.publish()
}

// Dependents calls each for the items that need l and are neither done nor cancelled, in the order of their keys.
func (b *Board) Dependents(l *boardpb.Lease, each func(*boardpb.Lease) bool) {
	isUnfinished := func(key string) bool { return len(activeNeeds(b.Lease(key))) > 0 }
	mergeWide(treesOf(b).neededBy, treesOf(b).wide, l.Key+"\x00", isUnfinished, func(pair string) bool {
		key, found := strings.CutPrefix(pair, l.Key+"\x00")
		if !found {
			return false
		}
		dependent := b.Lease(key)
		return dependent == nil || !IsPrerequisite(l, dependent) || each(dependent)
	})
}
