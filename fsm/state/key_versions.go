package state

import boardpb "raftboard/fsm/pb"

// Entries are versions of one key, oldest first, as they are stored. A key can have a million, so a
// reader makes messages only of those that it needs.
type Entries struct{ list []*packed }

// History is Versions without decoding them into messages.
func (k *Key) History() Entries {
	k.look()
	return Entries{k.versions}
}

// Items is Current without decoding them into messages.
func (k *Key) Items(space *Space) Entries { return Entries{currentOf(space, k)} }

// SinceDelete are the retained versions since the key was last deleted.
func (k *Key) SinceDelete() Entries { return Entries{k.behind(k.deleted())} }

// Len is how many there are.
func (s Entries) Len() int { return len(s.list) }

// At makes a message of one of them. Callers must not change its value.
func (s Entries) At(i int) *boardpb.Entry { return s.list[i].entry() }

// Read is At for a walk that uses one message again and again.
func (s Entries) Read(i int, e *boardpb.Entry) { s.list[i].readEntry(e) }

// Prefetch loads the bytes of the entries into the processor's cache. They lie all over the heap, so a walk that reads them
// one by one waits for each, while these loads overlap. The result only keeps the compiler from dropping the loads.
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

// Item is Space.Item for entry i. It does not decode the Entry, which Load does on demand.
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

// Any tells whether one of them passes a test, which must not keep the message.
func (s Entries) Any(test func(*boardpb.Entry) bool) bool {
	var e boardpb.Entry
	for i := range s.list {
		if s.Read(i, &e); test(&e) {
			return true
		}
	}
	return false
}

// writtenFor is the key of the item whose claim a version was written for, or "".
func (p *packed) writtenFor() string {
	var e boardpb.Entry
	p.readHeader(&e)
	return e.ForClaim.GetKey()
}
