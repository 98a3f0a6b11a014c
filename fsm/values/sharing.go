package values

import (
	"bytes"
	"hash/maphash"
)

// Sharing wraps a Store so that equal values are written only once. It returns nil for nil. Only one goroutine may use
// the wrapper, and all its values stay for as long as it is reachable.
//
// Loading a snapshot needs it: a fork shares values with its source, but a snapshot spells out each copy, and a node must
// not need more space after a restart than before it.
func Sharing(store Store) Store {
	if store == nil {
		return nil
	}
	return &sharing{Store: store, seed: maphash.MakeSeed(), byHash: map[uint64]*Ref{}}
}

type sharing struct {
	Store
	seed   maphash.Seed
	byHash map[uint64]*Ref // a collision only costs a copy
	buffer []byte
}

func (s *sharing) Put(value []byte) *Ref {
	hash := maphash.Bytes(s.seed, value)
	if first := s.byHash[hash]; first != nil {
		s.buffer = s.Read(first, s.buffer[:0])
		if bytes.Equal(s.buffer, value) {
			return first
		}
	}
	ref := s.Store.Put(value)
	s.byHash[hash] = ref
	return ref
}
