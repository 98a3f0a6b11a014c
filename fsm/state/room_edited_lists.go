package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// In the memory budget, the price of an earlier state of a lease assumes that it shares its needs and its after with the
// next state. That is untrue after an edit of these lists. From feature level 4 on, each state therefore carries the total
// size of the lists that were replaced before it. The difference between two states is the size of the lists between them.
const (
	stringHeaderBytes = 16
	freeListBytes     = 128     // the price of an earlier state covers a list of this size
	maxReplacedBytes  = 4 << 20 // more than one state can replace; it bounds the totals of a forged file
)

// countReplacedLists gives the next state of a lease its total. old may be nil.
func (x *Txn) countReplacedLists(old, l *boardpb.Lease) {
	if old != nil && x.AtLevel(Level4) {
		l.ReplacedListBytes = old.ReplacedListBytes + shareOrReplace(old.Needs, &l.Needs) + shareOrReplace(old.After, &l.After)
	}
}

// shareOrReplace returns what a list counts for if next replaces it. If the two are equal, it lets them share their memory.
func shareOrReplace(old []string, next *[]string) uint64 {
	if len(old) == 0 || len(old) == len(*next) && &old[0] == &(*next)[0] {
		return 0
	}
	size := textBytes(old) + stringHeaderBytes*len(old)
	if size <= freeListBytes {
		return 0
	}
	if slices.Equal(old, *next) {
		*next = old
		return 0
	}
	return uint64(size)
}

// replacedListsMemory is the price of the lists that only the last so many earlier states of a lease have.
// l is its newest state, or nil.
func replacedListsMemory(rec storedLease, l *boardpb.Lease, states int) int {
	if l.GetReplacedListBytes() == 0 || rec.past == nil {
		return 0
	}
	states = min(states, rec.earlier())
	oldest := rec.past.versions[rec.earlier()-states].lease()
	return int(allocated(min(l.ReplacedListBytes-oldest.ReplacedListBytes, uint64(states)*maxReplacedBytes)))
}
