package state

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Ten keys are written together over and over: ten items are current, however long that goes on, and
// no number of items in a block is a multiple of ten.
func TestAnOrderWhoseTxnsNeverEndWithABlockStaysSmall(t *testing.T) {
	var o order
	g := &garbage{}
	var current []*packed
	for rev := uint64(1); rev <= 5000; rev++ {
		for _, e := range current {
			o.remove(rev, e, g)
		}
		current = current[:0]
		for range 10 {
			e := &packed{Rev: rev}
			current = append(current, e)
			o.add(Current{stored: e})
		}
	}
	room, seen := 0, 0
	o.blocks.Scan(func(_ uint64, b *orderBlock) bool { room += len(b.items); return true })
	newest(o.publish(), 5000, 5000, func(c Current) bool { seen++; return c.stored == current[len(current)-seen] })
	if room > 4*itemBlock || seen != len(current) {
		t.Errorf("room for %d items, of which %d are current; want at most %d, and %d", room, seen, 4*itemBlock, len(current))
	}
}

func TestItemsInTheOrderOfTheirRevsStayInTheirOwnWithinOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		revs := rapid.SliceOf(rapid.OneOf(rapid.Uint64Range(0, 5), rapid.Uint64Range(0, 1<<20), rapid.Uint64())).Draw(t, "revs")
		items := make([]atRev[int], len(revs))
		for i, rev := range revs {
			items[i] = atRev[int]{rev, i}
		}
		want := slices.Clone(items)
		slices.SortStableFunc(want, func(x, y atRev[int]) int { return cmp.Compare(x.rev, y.rev) })
		if got := byRev(items, nil); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}
