package state

import (
	"cmp"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// WithdrawnItems calls each for the items that are outdated, invalidated or moot, in the order of their keys, starting at from.
// The index shows the newest state, even on a Board of an earlier rev, so the caller must judge each item by its record.
func (b *Board) WithdrawnItems(from string, each func(key string, l *boardpb.Lease) bool) {
	pairs, last := treesOf(b).outdated, ""
	if pairs == nil {
		return
	}
	pairs.Ascend(from, func(pair string) bool {
		key, _, _ := strings.Cut(pair, "\x00")
		if key == last {
			return true
		}
		last = key
		l := b.Lease(key)
		return l == nil || each(key, l)
	})
}

// HasMarks tells whether ValueMark may have something to say of any record.
func (b *Board) HasMarks() bool { return b.Invalidations() > 0 || b.HasWithdrawnItems() }

// HasWithdrawnItems tells whether the result, the input or the saved work of some item no longer stands.
func (b *Board) HasWithdrawnItems() bool {
	pairs := treesOf(b).outdated
	return pairs != nil && pairs.Len() > 0 && !handsOnAnyResult(b)
}

// ValueMark is Mark for a reader who gets a value without its item. It also says whether the value is an outdated result.
func (b *Board) ValueMark(e *boardpb.Entry) *boardpb.Mark {
	m := b.Mark(e)
	if e == nil || !b.HasWithdrawnItems() {
		return m
	}
	l := b.Lease(cmp.Or(e.GetForClaim().GetKey(), e.Key))
	standing := lineage.StandingOf(l)
	if isOutdated := standing == lineage.Outdated || standing == lineage.Moot; isOutdated && isResultOf(l, EntryRef(e)) {
		m = cmp.Or(m, &boardpb.Mark{Ref: EntryRef(e)})
		m.Outdated = true
	}
	return m
}
