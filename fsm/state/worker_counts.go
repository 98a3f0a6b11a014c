package state

import (
	"math"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Counts are the numbers that the attempts at an item report, such as money or tokens. They go into sums, so they are never
// dropped or refused to make room. The memory budget prices them as bookkeeping.

var countsTable = new(plainTable[*boardpb.ItemCounts]) // constant: the table, indexed by idOfCounts

func countsMemory(v *boardpb.ItemCounts) int {
	const nameMemory, attemptMemory, valueMemory = 64, 96, 16
	if v == nil {
		return 0
	}
	names := len(v.Names)
	for _, a := range v.Attempts {
		names += 2 * len(a.Added) // each is a message with a name
	}
	attempts := len(v.Attempts) * (attemptMemory + valueMemory*len(v.Names))
	return keyMemory + int(allocated(uint64(len(v.Key)))) + nameMemory*names + attempts + runCountsMemory(v.Run)
}

func (x *Txn) commitCounts(at uint64) {
	x.b.countsBytes += stagedMemory(x, countsTable, countsMemory)
	for _, ch := range countsTable.staged(x).list {
		if len(ch.v.GetRun().GetRemoved()) > 0 { // its readers may have a gap now
			x.b.noteOutput(ch.v.Key)
		}
	}
	commitPlain(x, at, countsTable, (*encoder).itemCounts)
}

// ItemCounts returns what the attempts at an item have counted, or nil. Change only a copy of it.
func (x *Txn) ItemCounts(key string) (v *boardpb.ItemCounts) {
	if !isEmpty(x, countsTable) {
		v, _ = lookup(x, countsTable, key)
	}
	return v
}

// PutItemCounts stages the counts of an item.
func (x *Txn) PutItemCounts(v *boardpb.ItemCounts) { countsTable.put(x, idOfCounts(v), v, false) }

// CountsOfItem returns what the attempts at an item have counted, or nil.
func (b *Board) CountsOfItem(key string) *boardpb.ItemCounts {
	v, _ := countsTable.in(b.published).get(key, b.at)
	return v
}

// ItemCounts calls each for the counts of the items that match a pattern, by key.
func (b *Board) ItemCounts(p Pattern, each func(*boardpb.ItemCounts)) {
	prefix, literal := p.Prefix(), p.Literal()
	countsTable.in(b.published).ascend(prefix, b.at, func(key string, v *boardpb.ItemCounts) bool {
		if v.Run == nil && p.Match(key) {
			each(v)
		}
		// Stop at the end of the keys with the prefix. A pattern without a star is one key, so stop at that key.
		reachedOnlyKey := literal && key >= p.text
		return strings.HasPrefix(key, prefix) && !reachedOnlyKey
	})
}

// CheckCount says what is wrong with a count, or "".
func CheckCount(c *boardpb.Count) string {
	switch {
	case c.GetName() == "" || !isPlainWord(c.Name, 32):
		return "a name has 1 to 32 letters, digits, dots, dashes and underscores"
	case math.IsNaN(c.Value) || c.Value < 0 || c.Value > 1e15:
		return "a value goes from 0 to 1e15"
	}
	return ""
}

func isBadCountName(name string) bool { return CheckCount(&boardpb.Count{Name: name}) != "" }
func isBadTotal(n float64) bool       { return math.IsNaN(n) || n < 0 || n > math.MaxFloat32 }

// counts checks that the board's records of counts are valid.
func (s *soundness) counts() {
	isBadCount := func(c *boardpb.Count) bool { return CheckCount(c) != "" }
	const mostAttempts = MaxPrevious + 2 // those that an item lists, its current one, and one row with the sums of older ones
	countsTable.on(s.b).scan(func(_ string, r *Record[*boardpb.ItemCounts]) bool {
		v := r.newest()
		sound := len(v.Names) <= boardpb.MaxCountNames && len(v.Attempts) <= mostAttempts && !slices.ContainsFunc(v.Names, isBadCountName)
		for _, a := range v.Attempts {
			sound = sound && len(a.Values) <= len(v.Names) && !slices.ContainsFunc(a.Values, isBadTotal)
			sound = sound && !slices.ContainsFunc(a.Added, isBadCount)
		}
		for _, removed := range v.Run.GetRemoved() {
			sound = sound && removed.GetOutputPos() < max(1, s.b.head.nextQueuePos) && max(removed.GetOutputRev(), removed.GetEndRev()) <= s.b.head.rev
		}
		return s.must(sound && isSoundRunCounts(v), "the counts of %q are not valid", v.Key)
	})
}
