package valuefile

import "github.com/tidwall/btree"

// extent is a range of the file.
type extent struct{ offset, length int64 }

func (e extent) end() int64 { return e.offset + e.length }

// gap is a free extent between values.
type gap struct {
	extent
	returned bool // the file system has its blocks back
}

// gapTree hides the generic type, which each package that uses a node would otherwise compile again.
type gapTree interface {
	Get(gap) (gap, bool)
	Set(gap) (gap, bool)
	Delete(gap) (gap, bool)
	Ascend(from gap, each func(gap) bool)
	Descend(from gap, each func(gap) bool)
	Reverse(each func(gap) bool)
}

// space knows which parts of the file are free. It gives a value the smallest gap that holds it, and joins neighbouring
// gaps, so values never have to move.
type space struct {
	end      int64 // everything from here on is free
	byOffset gapTree
	byLength gapTree
}

func newSpace() space {
	earlier := func(a, b gap) bool { return a.offset < b.offset }
	shorter := func(a, b gap) bool { return a.length < b.length || a.length == b.length && earlier(a, b) }
	options := btree.Options{NoLocks: true}
	return space{byOffset: btree.NewBTreeGOptions(earlier, options), byLength: btree.NewBTreeGOptions(shorter, options)}
}

func (s *space) insert(g gap) {
	s.byOffset.Set(g)
	s.byLength.Set(g)
}

func (s *space) remove(g gap) {
	s.byOffset.Delete(g)
	s.byLength.Delete(g)
}

// first is the gap at which a walk through a tree begins.
func first(walk func(gap, func(gap) bool), from extent) (g gap, found bool) {
	walk(gap{extent: from}, func(next gap) bool {
		g, found = next, true
		return false
	})
	return g, found
}

func (s *space) allocate(length int64) extent {
	g, found := first(s.byLength.Ascend, extent{length: length})
	if !found {
		s.end += length
		return extent{s.end - length, length}
	}
	s.remove(g)
	if g.length > length {
		s.insert(gap{extent{g.offset + length, g.length - length}, g.returned})
	}
	return extent{g.offset, length}
}

// free adds a gap, and joins it with its neighbours. A joined gap counts as not returned, since a part of it may still have
// blocks.
func (s *space) free(g gap) {
	if before, found := first(s.byOffset.Descend, g.extent); found && before.end() == g.offset {
		s.remove(before)
		g = gap{extent: extent{before.offset, before.length + g.length}}
	}
	if after, found := s.byOffset.Get(gap{extent: extent{offset: g.end()}}); found {
		s.remove(after)
		g = gap{extent: extent{g.offset, g.length + after.length}}
	}
	if g.end() == s.end {
		s.end = g.offset
	} else {
		s.insert(g)
	}
}

// takeUnreturned takes gaps out of the free space, the longest first, and at most limit of them. It takes only gaps of at least
// length bytes whose blocks have not been given back to the file system.
func (s *space) takeUnreturned(length int64, limit int) (gaps []gap) {
	s.byLength.Reverse(func(g gap) bool {
		if g.length < length {
			return false
		}
		if !g.returned {
			gaps = append(gaps, g)
		}
		return len(gaps) < limit
	})
	for _, g := range gaps {
		s.remove(g)
	}
	return gaps
}
