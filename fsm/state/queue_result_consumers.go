package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// This file finds the items that may have used the result of another one.

func doneAfter(l *boardpb.Lease) []string {
	if !isDone(l) {
		return nil
	}
	return l.After
}

// followDoneAfter keeps the index from the entries of after to the done items that have them.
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

// Waiters walks through items that needed one item, or had one entry in their after, before this Txn.
type Waiters struct {
	Head    string // the item's key, or the entry
	IsAfter bool
	index   *links
	behind  string
}

// Next returns the key of the next item, or "" at the end.
func (w *Waiters) Next() (key string) {
	w.index.pairs.Ascend(w.Head+"\x00"+w.behind+"\x00", func(pair string) bool {
		if rest, found := strings.CutPrefix(pair, w.Head+"\x00"); found {
			key, w.behind = rest, rest
		}
		return false
	})
	return key
}

// Rewound is the walk as it began, which is equal for all items that its entry covers.
func (w *Waiters) Rewound() Waiters { return Waiters{Head: w.Head, IsAfter: w.IsAfter, index: w.index} }

// WaitersOf lists walks that together pass all done and held items which need l or come after it, among others.
func (x *Txn) WaitersOf(l *boardpb.Lease) (walks []Waiters) {
	for _, index := range [...]*links{&x.b.neededBy, &x.b.onceNeededBy} {
		if index.has(l.Key) {
			walks = append(walks, Waiters{Head: l.Key, index: index})
		}
	}
	for _, index := range [...]*links{&x.b.followers, &x.b.doneFollowers} {
		if index.pairs.Len() == 0 {
			continue
		}
		if index.has(l.Key) {
			walks = append(walks, Waiters{Head: l.Key, IsAfter: true, index: index})
		}
		for n := range len(l.Key) + 1 {
			index.headsUnder(l.Key[:n]+"*", func(entry string) {
				if p, _ := ParsePattern(entry); Covers(p, l) {
					walks = append(walks, Waiters{Head: entry, IsAfter: true, index: index})
				}
			})
		}
	}
	return walks
}
