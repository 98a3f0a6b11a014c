package state

import (
	"bytes"
	"hash/maphash"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
)

// sameIndex finds the items of one append key by what they say. It is derived, and made when
// it is first asked for: an answer compares the bytes, so the hash decides nothing.
type sameIndex struct {
	upto     uint64              // the newest version it knows
	versions map[uint64][]uint64 // by hash of the value
	size     int
}

// SameItemWith returns the newest current item of an append key with that value and these files, or nil. What was
// invalidated does not count.
func (x *Txn) SameItemWith(key string, value []byte, files []*boardpb.Attachment) *boardpb.Entry {
	b := x.b
	current := currentOf(b.space(key), x.Key(key))
	if len(current) == 0 {
		return nil
	}
	committed, _ := entryTable.on(b).get(key)
	s := b.sameOf(key, committed)
	oldest := current[0].Version
	is := func(p *packed) bool {
		e := p.entry()
		return bytes.Equal(e.Value, value) && filelist.Same(e.Attachments, files) && x.Invalidation(EntryRef(e)) == nil
	}
	for i := len(current) - 1; i >= 0 && current[i].Version > s.upto; i-- { // of this very transaction
		if is(current[i]) {
			return current[i].entry()
		}
	}
	hash := maphash.Bytes(b.seed, value)
	if x.s.storeTakes(len(value)) {
		hash = uint64(values.Checksum(value))
	}
	found := s.versions[hash+b.hashOfFiles(files)]
	for i := len(found) - 1; i >= 0 && found[i] >= oldest; i-- {
		if e := current[FindVersion(current, found[i])]; is(e) {
			return e.entry()
		}
	}
	return nil
}

// hashOfValue takes the checksum of a value in the store, so that building an index reads nothing from disk.
func (b *board) hashOfValue(p *packed) uint64 {
	if a := p.apart(); a != nil {
		return uint64(a.value.Checksum)
	}
	var e boardpb.Entry
	p.readEntry(&e)
	return maphash.Bytes(b.seed, e.Value)
}

func (b *board) hashOfFiles(files []*boardpb.Attachment) (hash uint64) {
	for _, a := range files {
		hash += maphash.String(b.seed, a.Sha256+a.Name)
	}
	return hash
}

// sameOf brings the index of a key up to what is committed. One that mostly knows versions
// which are gone is made again.
func (b *board) sameOf(key string, k *Key) *sameIndex {
	var versions []*packed
	if k != nil {
		versions = k.versions
	}
	s := b.same[key]
	if s == nil || s.size > 2*len(versions)+64 {
		s = &sameIndex{versions: map[uint64][]uint64{}}
		if b.same == nil {
			b.same = map[string]*sameIndex{}
		}
		b.same[key] = s
	}
	first := len(versions)
	for first > 0 && versions[first-1].Version > s.upto {
		first--
	}
	for _, p := range versions[first:] {
		h := b.hashOfValue(p) + b.hashOfFiles(p.attachments())
		s.versions[h] = append(s.versions[h], p.Version)
		s.upto = p.Version
		s.size++
	}
	return s
}
