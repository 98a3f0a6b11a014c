package state

import (
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// This file lets readers see the waits of jobs, and the items that these wait for. suspend_records.go has the records.

// keepsWaitsOf tells whether an item's waits of this lease generation still count. Dropping waits can take several commits.
// Meanwhile a stored FollowUp has the last generation to drop, and readers must ignore the records up to it.
func (b *Board) keepsWaitsOf(key string, generation uint64) bool {
	f, _ := followUpTable.in(b.published).get(followUpID(waitsLeft, key), b.at)
	return generation > f.GetMade().GetGeneration()
}

// JobWait returns a wait of an item, or nil.
func (b *Board) JobWait(key, name string) *boardpb.JobWait {
	if w, _ := jobWaitTable.in(b.published).get(jobWaitID(key, name), b.at); b.keepsWaitsOf(key, w.GetGeneration()) {
		return w
	}
	return nil
}

// Awaited returns what a wait knows of an item, or nil. Without a name, it is the job's record of a child.
func (b *Board) Awaited(key, name, item string) *boardpb.Awaited {
	if a, _ := awaitedTable.in(b.published).get(awaitedID(key, name, item), b.at); b.keepsWaitsOf(key, a.GetGeneration()) {
		return a
	}
	return nil
}

// JobWaits calls each for the waits of an item, until a call returns false. It begins behind the wait with the name after.
func (b *Board) JobWaits(key, after string, each func(*boardpb.JobWait) bool) {
	jobWaitTable.in(b.published).ascend(jobWaitID(key, after+"\x00"), b.at, func(_ string, w *boardpb.JobWait) bool {
		return w.Key == key && (!b.keepsWaitsOf(key, w.Generation) || each(w))
	})
}

// AwaitedItems visits the items of a wait, and begins behind the item with the key after. With the name "", it visits the job's
// children.
func (b *Board) AwaitedItems(key, name, after string, each func(*boardpb.Awaited) bool) {
	awaitedTable.in(b.published).ascend(awaitedID(key, name, after+"\x00"), b.at, func(_ string, a *boardpb.Awaited) bool {
		isOfWait := a.Key == key && a.Name == name
		return isOfWait && (!b.keepsWaitsOf(key, a.Generation) || each(a))
	})
}

// AllAwaited visits the children and the awaited items of all jobs, in the order of the items' keys. It begins at the key from.
func (b *Board) AllAwaited(from string, each func(*boardpb.Awaited) bool) {
	awaitedIn(b, treesOf(b).awaited, from, each)
}

// Asked is AllAwaited for the items with an assignee that a job is waiting for now.
func (b *Board) Asked(from string, each func(*boardpb.Awaited) bool) {
	awaitedIn(b, treesOf(b).asked, from, func(a *boardpb.Awaited) bool { return !isActiveWait(b.JobWait(a.Key, a.Name)) || each(a) })
}

// awaitedIn visits the records that an index of items and waits lists. It is not a method of Board, because every package that
// uses a Board would then compile the methods of the B-tree (see view_trees.go).
func awaitedIn(b *Board, pairs *stringSet, from string, each func(*boardpb.Awaited) bool) {
	if pairs == nil {
		return
	}
	pairs.Ascend(from, func(pair string) bool {
		item, id, _ := strings.Cut(pair, "\x00")
		key, name, _ := strings.Cut(id, "\x00")
		a := b.Awaited(key, name, item)
		return awaitedKey(a) == "" || each(a) // skip a record that is gone, or is of a pattern
	})
}

// OutdatedJobWith returns a done job that has waited for an item and is outdated, or nil.
func (b *Board) OutdatedJobWith(item string) (job *boardpb.Lease) {
	eachPair(treesOf(b).awaited, item+"\x00"+retiredPrefix, func(_, id string) bool {
		key, _, _ := strings.Cut(strings.TrimPrefix(id, retiredPrefix), "\x00")
		if l := b.Lease(key); lineage.IsOutdated(l) {
			job = l
		}
		return job == nil
	})
	return job
}
