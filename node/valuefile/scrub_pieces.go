package valuefile

import (
	"crypto/cipher"

	"github.com/tidwall/btree"
)

// A piece is a range of the file.
type piece struct {
	extent
	key cipher.Block // with which the range is encrypted, or nil
}

// part is what p has between two offsets, which must overlap it.
func (p piece) part(from, to int64) piece {
	from, to = max(from, p.offset), min(to, p.end())
	return piece{extent{from, to - from}, p.key}
}

// pieceTree hides the generic type, as gapTree does.
type pieceTree interface {
	Set(piece) (piece, bool)
	Delete(piece) (piece, bool)
	Ascend(from piece, each func(piece) bool)
}

// pieces is a set of ranges that do not overlap. Its zero value is empty.
type pieces struct {
	byEnd  pieceTree
	length int64 // of all
}

func (s *pieces) add(p piece) {
	if p.length == 0 {
		return
	}
	if s.byEnd == nil {
		s.byEnd = btree.NewBTreeGOptions(func(a, b piece) bool { return a.end() < b.end() }, btree.Options{NoLocks: true})
	}
	s.byEnd.Set(p)
	s.length += p.length
}

// firstIn is the first piece that overlaps an extent.
func (s *pieces) firstIn(e extent) (p piece, found bool) {
	if s.length > 0 && e.length > 0 {
		s.byEnd.Ascend(piece{extent: extent{e.offset, 1}}, func(next piece) bool {
			p, found = next, next.offset < e.end()
			return false
		})
	}
	return p, found
}

// each calls do for the parts of the set that lie in an extent.
func (s *pieces) each(e extent, do func(piece)) {
	for p, found := s.firstIn(e); found; p, found = s.firstIn(extent{p.end(), e.end() - p.end()}) {
		do(p.part(e.offset, e.end()))
	}
}

// cut takes an extent out of the set.
func (s *pieces) cut(e extent) {
	for p, found := s.firstIn(e); found; p, found = s.firstIn(e) {
		s.byEnd.Delete(p)
		s.length -= p.length
		if p.offset < e.offset {
			s.add(p.part(p.offset, e.offset))
		}
		if p.end() > e.end() {
			s.add(p.part(e.end(), p.end()))
		}
	}
}
