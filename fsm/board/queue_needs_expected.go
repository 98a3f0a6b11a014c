package board

import (
	"fmt"
	"hash/crc32"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A long list of items, its "rows", is posted in several commands, and a row may need an earlier one. That earlier item must
// stay on the board until the later rows are posted, even if it is done and retention would remove it. Its
// Lease.ExpectedDependents counts the rows that need it and are still to come. Lease.ExpectedBy splits that count by list,
// so that an item from elsewhere does not lower the count.

// maxExpectingLists bounds the length of ExpectedBy. When the oldest list drops out, its rows still count in
// ExpectedDependents. They then belong to no list, and any new dependent may lower that part of the count.
const maxExpectingLists = 8

// listCount is an element of Lease.ExpectedBy. Its upper 32 bits are the mark of a list (see listMark). Its lower 32 bits count
// the rows of that list that are still expected.
type listCount uint64

func newListCount(mark, rows uint32) listCount { return listCount(mark)<<32 | listCount(rows) }

func (c listCount) mark() uint32 { return uint32(c >> 32) }
func (c listCount) rows() uint32 { return uint32(c) }

// lessOneRow needs c.rows() > 0. That holds in ExpectedBy, where a list is removed with its last row.
func (c listCount) lessOneRow() listCount { return c - 1 }

// listMark identifies the list of the running Enqueue by a checksum.
func listMark(x *state.Txn) uint32 {
	o := x.Command().GetEnqueue()
	return crc32.ChecksumIEEE(fmt.Append(nil, Caller(x), "!", o.GetBacklog().GetId(), o.GetSkipExisting()))
}

// expectedOf returns the index in l.ExpectedBy of the list with this mark, or -1. It also returns how many of the expected
// dependents belong to no list.
func expectedOf(l *boardpb.Lease, mark uint32) (at int, ofNoList uint32) {
	at, ofNoList = -1, l.ExpectedDependents
	for i, packed := range l.ExpectedBy {
		list := listCount(packed)
		ofNoList -= min(ofNoList, list.rows())
		if list.mark() == mark {
			at = i
		}
	}
	return at, ofNoList
}

// expect records in l, which must be a copy, that n rows of the current Enqueue's list will need it. These n replace the list's
// earlier count or, if it has none, up to n of the dependents that belong to no list.
func expect(x *state.Txn, l *boardpb.Lease, n uint32) {
	if n == 0 || listsShareOneCount(x) {
		l.ExpectedDependents = max(l.ExpectedDependents, n)
		return
	}
	mark, lists := listMark(x), slices.Clone(l.ExpectedBy)
	at, ofNoList := expectedOf(l, mark)
	replaced := ofNoList
	if at >= 0 {
		replaced = rowsToReplace(x, lists, at)
		lists = slices.Delete(lists, at, at+1)
	}
	l.ExpectedDependents += n - min(n, replaced)
	dropped := max(0, len(lists)+1-maxExpectingLists) // the oldest lists make room for this one
	l.ExpectedBy = append(lists[dropped:], uint64(newListCount(mark, n)))
}

// rowsToReplace is the earlier count of lists[at], which is being posted again.
func rowsToReplace(x *state.Txn, lists []uint64, at int) uint32 {
	if repostTakesNextListsCount(x) {
		at++
	}
	if at == len(lists) {
		return 0
	}
	return listCount(lists[at]).rows()
}

// replacesList tells whether an Enqueue takes the place of an interrupted list, whose remaining rows will then never come. The
// board assumes so if the Enqueue names no list to resume (Backlog), or if most of its items exist already, as they do when a
// corrected file is posted.
func replacesList(x *state.Txn, o *boardpb.Enqueue) bool {
	if listsShareOneCount(x) || !slices.ContainsFunc(o.Items, func(item *boardpb.Item) bool { return item.ExpectedDependents > 0 }) {
		return false
	}
	existing := 0
	for _, item := range o.Items {
		if itemExists(x, item.Key) {
			existing++
		}
	}
	return o.Backlog == nil || 2*existing > len(o.Items)
}

// expectDependents is for a row whose item is already on the board. It keeps that item there until the later rows that need it
// are posted. replaces is the result of replacesList: if it is true, the counts of earlier lists are dropped.
func expectDependents(x *state.Txn, item *boardpb.Item, replaces bool) {
	l := x.Lease(item.Key)
	raisesCount := l.ExpectedDependents < item.ExpectedDependents
	countsByList := item.ExpectedDependents > 0 && !listsShareOneCount(x)
	if l.Posted && (raisesCount || countsByList) {
		next := state.CloneLease(l)
		if replaces {
			next.ExpectedBy, next.ExpectedDependents = nil, 0
		}
		expect(x, next, item.ExpectedDependents)
		x.PutLease(next)
	}
}

// dependentArrived is called when an item has been posted. It lowers the count of expected dependents in each item that the new
// one needs or comes after.
func dependentArrived(x *state.Txn, item *boardpb.Item) {
	for _, key := range slices.Concat(item.Needs, item.After) {
		need := x.Lease(key)
		if need.GetExpectedDependents() == 0 {
			continue
		}
		at, ofNoList := expectedOf(need, listMark(x))
		// All the dependents that this prerequisite expects belong to other lists.
		if at < 0 && ofNoList == 0 {
			continue
		}
		next := state.CloneLease(need)
		next.ExpectedDependents--
		if at >= 0 {
			next.ExpectedBy = slices.Clone(need.ExpectedBy)
			left := listCount(next.ExpectedBy[at]).lessOneRow()
			next.ExpectedBy[at] = uint64(left)
			if left.rows() == 0 {
				next.ExpectedBy = slices.Delete(next.ExpectedBy, at, at+1)
			}
		}
		x.PutLease(next)
	}
}
