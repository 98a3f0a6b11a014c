package wal

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

// span is the entries from first up to and without next; the zero span is an empty log, which
// any entry may begin.
type span struct{ first, next uint64 }

func (s span) empty() bool             { return s.next == 0 }
func (s span) holds(index uint64) bool { return s.first <= index && index < s.next }

// place is where an entry's frame lies in its segment.
type place struct{ at, size uint32 }

// segment is one file, and where its entries are.
type segment struct {
	number uint64
	file   File
	use    sync.RWMutex // held by who reads the file, taken whole to close it

	base   uint64 // index of the entry of places[0], or of the next one
	places []place
}

func (s *segment) next() uint64 { return s.base + uint64(len(s.places)) }

func (s *segment) close() error {
	s.use.Lock()
	defer s.use.Unlock()
	return s.file.Close()
}

const suffix = ".wal"

func segmentName(number uint64) string { return fmt.Sprintf("%016x%s", number, suffix) }

// segmentNumber is the number of a file's name, 0 for other files.
func segmentNumber(name string) uint64 {
	hex, ours := strings.CutSuffix(name, suffix)
	n, err := strconv.ParseUint(hex, 16, 64)
	if !ours || err != nil || segmentName(n) != name {
		return 0
	}
	return n
}

// index says where the entries of the log are: 8 bytes of memory for each, of which no entry
// has less than headSize on the disk.
type index struct {
	live     span
	segments []*segment // oldest first; the last one is written to
}

// add puts the next entry into the newest segment.
func (x *index) add(i uint64, p place) {
	s := x.segments[len(x.segments)-1]
	if len(s.places) == 0 {
		s.base = i
	}
	s.places = append(s.places, p)
	if x.live.empty() {
		x.live.first = i
	}
	x.live.next = i + 1
}

// addAll adds entries whose frames follow one another from a position on.
func (x *index) addAll(entries []*raft.Log, at int64) {
	for _, e := range entries {
		size := entrySize(e)
		x.add(e.Index, place{uint32(at), uint32(size)})
		at += int64(size)
	}
}

// cut leaves the entries of a span, which is a part of what there is.
func (x *index) cut(to span) {
	for _, s := range x.segments {
		if s.next() > to.next {
			s.base = min(s.base, to.next)
			s.places = s.places[:to.next-s.base]
		}
	}
	x.live = to
}

// find answers where an entry is; nil: nowhere.
func (x *index) find(i uint64) (*segment, place) {
	if !x.live.holds(i) {
		return nil, place{}
	}
	n := sort.Search(len(x.segments), func(n int) bool { return x.segments[n].base > i }) - 1
	if n < 0 || i >= x.segments[n].next() {
		return nil, place{}
	}
	s := x.segments[n]
	return s, s.places[i-s.base]
}

// whole tells whether every live entry has its place.
func (x *index) whole() bool {
	next := x.live.first
	for _, s := range x.segments {
		if s.base <= next && s.next() > next {
			next = s.next()
		}
	}
	return next == x.live.next
}

// release takes away the oldest segments of which nothing is live, but never the newest.
func (x *index) release() (dead []*segment) {
	n := 0
	for n < len(x.segments)-1 && (x.live.empty() || x.segments[n].next() <= x.live.first) {
		n++
	}
	dead = slices.Clone(x.segments[:n])
	x.segments = slices.Delete(x.segments, 0, n)
	return dead
}
