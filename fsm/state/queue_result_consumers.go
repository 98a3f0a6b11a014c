package state

import (
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// This file finds the items that may have used the result of another item, so that a retry of that item can redo them or mark
// them as outdated.

// doneAfter returns the After of an item that is done, parked for what its input lacks, or set aside with children. It is nil for
// any other item.
func doneAfter(l *boardpb.Lease) []string {
	if !isDone(l) && !l.GetLineage().GetLacksInput() && !l.GetLineage().GetHasChildren() {
		return nil
	}
	return l.After
}

// followDoneAfter updates the index that leads from a key or a pattern (an entry) to the done items that have it in their After.
func (b *board) followDoneAfter(key string, old, l *boardpb.Lease) {
	if slices.Equal(doneAfter(old), doneAfter(l)) {
		return
	}
	for _, entry := range doneAfter(old) {
		b.doneFollowers.remove(entry, key)
	}
	for _, entry := range doneAfter(l) {
		b.doneFollowers.add(entry, key)
	}
}

// Waiters iterates over the items that needed one item, came after one entry, or were triggered by one item, before this Txn.
type Waiters struct {
	Head    string // the key of that item, or the entry of after
	IsAfter bool   // it equals Link == lineage.After; only then can Head be a pattern
	Link    lineage.Link
	index   pairIndex
	behind  string // the key that Next returned last, or "" at the start; it only rises
}

// Next returns the key of the next item, or "" at the end.
func (w *Waiters) Next() (key string) {
	// The index holds sorted strings of the form HEAD NUL KEY. Look only at the first one after the key that was returned last.
	w.index.Ascend(w.Head+"\x00"+w.behind+"\x00", func(pair string) bool {
		if rest, found := strings.CutPrefix(pair, w.Head+"\x00"); found {
			key, w.behind = rest, rest
		}
		return false
	})
	return key
}

// Rewound returns a copy of the iterator at its start. Two iterators over the same index and Head give equal copies, however far
// each has got, so the copy can serve as a map key.
func (w *Waiters) Rewound() Waiters {
	return Waiters{Head: w.Head, IsAfter: w.IsAfter, Link: w.Link, index: w.index}
}

// userIndex leads from a source, which is a key or a pattern, to the items that depend on it by one kind of link: they need it,
// come after it, or were triggered by it.
type userIndex struct {
	pairs pairIndex
	link  lineage.Link
}

func (b *board) userIndexes() [5]userIndex {
	return [...]userIndex{{b.activeDependents(), lineage.Needs}, {b.endedDependents(), lineage.Needs},
		{&b.followers.pairs, lineage.After}, {&b.doneFollowers.pairs, lineage.After}, {&b.lineage.triggered.pairs, lineage.Trigger}}
}

// WaitersOf lists iterators that together yield all done, held and triggered items which have l as a source. They may yield others too.
func (x *Txn) WaitersOf(l *boardpb.Lease) (walks []Waiters) {
	for _, index := range x.b.userIndexes() {
		add := func(head string) {
			walks = append(walks, Waiters{Head: head, IsAfter: index.link == lineage.After, Link: index.link, index: index.pairs})
		}
		if hasHead(index.pairs, l.Key) {
			add(l.Key)
		}
		if entries, _ := index.pairs.(*stringSet); index.link == lineage.After {
			patternsCovering(entries, l, add)
		}
	}
	return walks
}

// patternsCovering visits the heads of an index of followers that are patterns and stand for l. It tells how many it has tried.
func patternsCovering(followers *stringSet, l *boardpb.Lease, each func(entry string)) (tried int) {
	// A pattern that matches the key begins with a prefix of the key and a star, so each such prefix is looked up.
	for n := 0; n <= len(l.Key) && hasPrefixed(followers, l.Key[:n]); n++ {
		headsUnder(followers, l.Key[:n]+"*", func(entry string) {
			tried++
			if p, _ := ParsePattern(entry); Covers(p, l) {
				each(entry)
			}
		})
	}
	return tried
}

func hasPrefixed(set *stringSet, prefix string) (found bool) {
	set.Ascend(prefix, func(text string) bool {
		found = strings.HasPrefix(text, prefix)
		return false
	})
	return found
}
