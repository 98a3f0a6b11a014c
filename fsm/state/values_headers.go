package state

import boardpb "raftboard/fsm/pb"

// The header of a version is its Entry without the value. Reading one never touches the disk, so a walk over many
// keys should read headers, and load only the values that it shows. A header leaves out even a short value, although that
// is in memory. So code that wrongly expects a value in a header fails on every node alike.

// header decodes the header of a version into a new message. It returns nil if p is nil.
func (p *packed) header() *boardpb.Entry {
	if p == nil {
		return nil
	}
	e := new(boardpb.Entry)
	p.readHeader(e)
	return e
}

// NewestHeader is the header of Newest. k may be nil.
func (k *Key) NewestHeader() *boardpb.Entry {
	if k == nil {
		return nil
	}
	return k.newest().header()
}

// ReadHeader is Read for a header. It returns the length of the value.
func (s Entries) ReadHeader(i int, e *boardpb.Entry) int { return s.list[i].readHeader(e) }

// PeekHeader reads the item's header into e, and returns the length of its value.
func (c *Current) PeekHeader(e *boardpb.Entry) int {
	if c.Entry == nil {
		return c.stored.readHeader(e)
	}
	copyEntry(e, c.Entry).Value = nil
	return len(c.Entry.Value)
}

// HeaderAt is the header of EntryAt.
func (x *Txn) HeaderAt(key string, version uint64) *boardpb.Entry {
	return x.packedAt(key, version).header()
}

// HeaderAt is the header of EntryAt.
func (b *Board) HeaderAt(key string, version uint64) *boardpb.Entry {
	return b.packedAt(key, version).header()
}

// AnyHeader tells whether a version of a key passes a test. It looks at the versions since the key's last delete. It also looks
// at the committed versions that are spared: those that have left the key's history, but are kept because an item refers to them.
// It reuses the header between calls.
func (x *Txn) AnyHeader(key string, test func(*boardpb.Entry) bool) (found bool) {
	var e boardpb.Entry
	// goesOn tests one version, and tells whether the search must go on.
	goesOn := func(p *packed) bool {
		p.readHeader(&e)
		found = test(&e)
		return !found
	}
	for _, p := range x.Key(key).SinceDelete().list {
		if !goesOn(p) {
			return true
		}
	}
	x.eachSpared(key, goesOn)
	return found
}
