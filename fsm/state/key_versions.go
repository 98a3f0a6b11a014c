package state

import boardpb "raftboard/fsm/pb"

// Entries are versions of one key, oldest first, as they are stored. A key can have a million, so a
// reader makes messages only of those that it needs.
type Entries struct{ list []*packed }

// History returns the same versions as Versions, but does not decode them into messages.
func (k *Key) History() Entries {
	k.look()
	return Entries{k.versions}
}

// Items returns the versions that make up the key's present value, as Current does, but does not decode them into messages.
func (k *Key) Items(space *Space) Entries { return Entries{currentOf(space, k)} }

// SinceDelete are the retained versions since the key was last deleted.
func (k *Key) SinceDelete() Entries { return Entries{k.behind(k.deleted())} }

// Len is how many there are.
func (s Entries) Len() int { return len(s.list) }

// At decodes entry i into a new message. Callers must not change its value.
func (s Entries) At(i int) *boardpb.Entry { return s.list[i].entry() }

// Version is the number of entry i.
func (s Entries) Version(i int) uint64 { return s.list[i].Version }

// Read decodes entry i into e, so that a walk can reuse one message.
func (s Entries) Read(i int, e *boardpb.Entry) { s.list[i].readEntry(e) }

// Prefetch loads the bytes of the entries into the processor's cache. The entries lie all over the heap, so a walk that reads
// them one by one would wait for memory each time. The loads in Prefetch overlap instead. The result only keeps the compiler
// from dropping the loads.
//
//go:noinline
func (s Entries) Prefetch() (sum byte) {
	const cacheLine = 64
	for _, p := range s.list {
		sum += byte(p.size)
	}
	for _, p := range s.list {
		for i := int(p.size) - 1; i >= 0; i -= cacheLine {
			sum += p.text()[i]
		}
	}
	return sum
}

// Item is Space.Item for entry i. It leaves the entry undecoded until the caller asks for it with Current.Load.
func (s Entries) Item(i int, space *Space) Current {
	return Current{stored: s.list[i], Head: space.Head(s.list[i].key()), Space: int32(space.Number)}
}

// Find is the index of the first entry whose version is n or above, or Len.
func (s Entries) Find(n uint64) int { return FindVersion(s.list, n) }

// Slice is the entries from one index up to, but not including, another.
func (s Entries) Slice(from, to int) Entries { return Entries{s.list[from:to]} }

// Messages makes a message of each.
func (s Entries) Messages() []*boardpb.Entry {
	if len(s.list) == 0 {
		return nil
	}
	all := make([]*boardpb.Entry, len(s.list))
	for i, p := range s.list {
		all[i] = p.entry()
	}
	return all
}

// writtenFor is the key of the item whose claim a version was written for, or "".
func (p *packed) writtenFor() string {
	var e boardpb.Entry
	p.readHeader(&e)
	return e.ForClaim.GetKey()
}
