package rank

import (
	"hash/maphash"
	"strings"
)

// Names numbers distinct strings from 0, in a third of the memory that a map takes. The zero value is empty.
// It must not be copied once it has a name.
type Names struct {
	text  strings.Builder
	ends  []int    // of each name in the text
	slots []uint32 // a hash table, at most half full; a slot has a name's number plus one, or 0 if it is empty
	seed  maphash.Seed
}

// Len is the number of names.
func (t *Names) Len() int { return len(t.ends) }

// Bytes is the memory that they take.
func (t *Names) Bytes() int { return t.text.Cap() + 8*cap(t.ends) + 4*len(t.slots) }

// At returns the name that has a number.
func (t *Names) At(n uint32) string {
	from := 0
	if n > 0 {
		from = t.ends[n-1]
	}
	return t.text.String()[from:t.ends[n]]
}

// Find returns the number of a name.
func (t *Names) Find(name string) (n uint32, found bool) {
	if t.Len() == 0 {
		return 0, false
	}
	slot := *t.slotOf([]byte(name))
	return slot - 1, slot != 0
}

// Add returns the number of a name, which it copies if it is new.
func (t *Names) Add(name []byte) (n uint32, isNew bool) {
	if 2*t.Len() >= len(t.slots) {
		t.grow()
	}
	slot := t.slotOf(name)
	isNew = *slot == 0
	if isNew {
		t.text.Write(name)
		t.ends = append(t.ends, t.text.Len())
		*slot = uint32(t.Len())
	}
	return *slot - 1, isNew
}

// slotOf returns the slot that has a name, or the empty one where it belongs.
func (t *Names) slotOf(name []byte) *uint32 {
	for at := maphash.Bytes(t.seed, name); ; at++ {
		slot := &t.slots[at&uint64(len(t.slots)-1)]
		if *slot == 0 || t.At(*slot-1) == string(name) {
			return slot
		}
	}
}

func (t *Names) grow() {
	t.slots, t.seed = make([]uint32, max(64, 2*len(t.slots))), maphash.MakeSeed()
	var name []byte
	for n := range uint32(t.Len()) {
		name = append(name[:0], t.At(n)...)
		*t.slotOf(name) = n + 1
	}
}
