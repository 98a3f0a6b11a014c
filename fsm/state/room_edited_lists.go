package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// A lease has two lists of keys, Needs and After. The memory budget's price for an earlier state of a lease assumes that the
// state shares both lists with the next state. That is untrue after an edit of a list. Each state therefore has
// ReplacedListBytes, the total size of all lists that were replaced before it. The difference between the totals of two states
// is the size of the lists that were replaced between them.
const (
	stringHeaderBytes = 16
	freeListBytes     = 128     // the price of an earlier state covers a list of this size
	maxReplacedBytes  = 4 << 20 // more than one state can replace; it bounds the totals of a forged file
)

// countReplacedLists sets ReplacedListBytes in l, the state that follows old. old may be nil.
func (x *Txn) countReplacedLists(old, l *boardpb.Lease) {
	if old == nil || replacedListsAreFree(x) {
		return
	}
	l.ReplacedListBytes = old.ReplacedListBytes + shareOrReplace(old.Needs, &l.Needs) + shareOrReplace(old.After, &l.After)
}

// shareOrReplace returns how many bytes the list old adds to the total when next takes its place. A short list adds none. If a
// long list equals *next, shareOrReplace sets *next to old, so that the two share their memory and nothing is added.
func shareOrReplace(old []string, next *[]string) uint64 {
	if len(old) == 0 {
		return 0
	}
	if isShared := len(old) == len(*next) && &old[0] == &(*next)[0]; isShared {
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

// replacedListsMemory is the price of the replaced lists that a lease's earlier states still hold. The argument states limits how
// many earlier states count, from the newest backwards. l is the lease's present state, or nil.
func replacedListsMemory(rec storedLease, l *boardpb.Lease, states int) int {
	if l.GetReplacedListBytes() == 0 || rec.past == nil {
		return 0
	}
	states = min(states, rec.earlier())
	oldest := rec.past.versions[rec.earlier()-states].lease()
	return int(allocated(min(l.ReplacedListBytes-oldest.ReplacedListBytes, uint64(states)*maxReplacedBytes)))
}
