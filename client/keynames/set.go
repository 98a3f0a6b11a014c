package keynames

import (
	"hash/maphash"
	"strings"
)

// pageKeys is the number of keys in a page. With its leading 0, page.ends then fills exactly 16 KiB.
const pageKeys = 4095

// Set numbers distinct strings from 0, in the order in which they were added. The zero value is empty.
// A key takes about 12 bytes beside its text, where a map and a slice of strings take about 70, and the garbage collector
// has no pointers to follow.
// A page holds at most 4 GiB, so the caller must refuse strings of more than 1 MiB, or 4 GiB in all.
type Set struct {
	pages []*page // so that growing never copies all the keys
	count int
	slots []uint32 // a hash table with linear probing; a slot holds a key's number plus 1
	seed  maphash.Seed
}

// A key takes about 12 bytes beside its text, where a map and a slice of strings take about 70, and the garbage collector
// has no pointers to follow.
// A page holds the text of its keys back to back. Key i lies between ends[i] and ends[i+1].
type page struct {
	text strings.Builder
	ends []uint32
}

// Len counts the keys.
func (s *Set) Len() int { return s.count }

// Key returns the key with a number.
func (s *Set) Key(number int) string {
	p, i := s.pages[number/pageKeys], number%pageKeys
	return p.text.String()[p.ends[i]:p.ends[i+1]]
}

// Find returns the number of a key.
func (s *Set) Find(key string) (number int, found bool) {
	if s.count == 0 {
		return -1, false
	}
	number = int(*s.slot(key)) - 1
	return number, number >= 0
}

// Add keeps a copy of a key unless the set has it, and returns its number.
func (s *Set) Add(key string) (number int, added bool) {
	// When the hash table is two thirds full, it is rebuilt at twice the size.
	if 3*s.count >= 2*len(s.slots) {
		s.slots, s.seed = make([]uint32, max(8, 2*len(s.slots))), maphash.MakeSeed()
		for i := range s.count {
			*s.slot(s.Key(i)) = uint32(i + 1)
		}
	}
	slot := s.slot(key)
	if *slot != 0 {
		return int(*slot) - 1, false
	}
	if s.count%pageKeys == 0 {
		s.pages = append(s.pages, &page{ends: make([]uint32, 1, min(s.count, pageKeys)+1)})
	}
	p := s.pages[len(s.pages)-1]
	// A new page will be about as large as the one before, so it gets that size at once. Growing bit by bit would waste a fifth.
	if n := len(s.pages); n > 1 && len(p.ends) == 1 {
		p.text.Grow(s.pages[n-2].text.Len())
	}
	p.text.WriteString(key)
	p.ends = append(p.ends, uint32(p.text.Len()))
	s.count++
	*slot = uint32(s.count)
	return s.count - 1, true
}

// slot returns the slot of a key, or the empty one that it would take.
func (s *Set) slot(key string) *uint32 {
	for at := maphash.String(s.seed, key); ; at++ {
		if slot := &s.slots[at&uint64(len(s.slots)-1)]; *slot == 0 || s.Key(int(*slot)-1) == key {
			return slot
		}
	}
}
