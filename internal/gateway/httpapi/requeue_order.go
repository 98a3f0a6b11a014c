package httpapi

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/keys/keyset"
)

// prerequisitesFirst splits items into parts that can be sent at once. A dependent that was requeued before
// its prerequisite would run on the old result. The order of posting is not enough, because an edit can name
// a later item, and a pattern in After can match one.
func prerequisitesFirst(items []*boardpb.Lease) [][]*boardpb.Lease {
	order := requeueOrder{
		byKey:     slices.SortedFunc(slices.Values(items), func(a, b *boardpb.Lease) int { return cmp.Compare(a.Key, b.Key) }),
		itemPart:  map[string]int{},
		afterPart: map[string]int{},
	}
	slices.SortStableFunc(items, byPosting)
	for _, l := range items {
		order.place(l)
	}
	return order.parts
}

// requeueOrder collects the parts, which are numbered from 1. Items that have ended may form a cycle, so both maps hold 0
// while an entry is being worked out.
type requeueOrder struct {
	byKey     []*boardpb.Lease // all items
	parts     [][]*boardpb.Lease
	itemPart  map[string]int // by key: the part that has the item
	afterPart map[string]int // by a key or pattern in After: the last part with an item that it waits for
}

// place adds an item to a later part than its prerequisites, and returns the number of that part.
func (o *requeueOrder) place(l *boardpb.Lease) int {
	if part, seen := o.itemPart[l.Key]; seen {
		return part
	}
	o.itemPart[l.Key] = 0
	lastNeeded := 0
	for _, key := range l.Needs {
		if i, found := o.search(key); found {
			lastNeeded = max(lastNeeded, o.place(o.byKey[i]))
		}
	}
	for _, pattern := range l.After {
		lastNeeded = max(lastNeeded, o.placeMatches(pattern))
	}
	if lastNeeded == len(o.parts) || len(o.parts[len(o.parts)-1]) == requeueAtOnce {
		o.parts = append(o.parts, nil)
	}
	last := len(o.parts) - 1
	o.parts[last] = append(o.parts[last], l)
	o.itemPart[l.Key] = len(o.parts)
	return len(o.parts)
}

// placeMatches places the items that a key or pattern in After waits for, and returns the last of their parts, or 0.
func (o *requeueOrder) placeMatches(pattern string) (last int) {
	if part, seen := o.afterPart[pattern]; seen {
		return part
	}
	o.afterPart[pattern] = 0
	prefix, _, isPattern := strings.Cut(pattern, "*")
	first, _ := o.search(prefix)
	for _, l := range o.byKey[first:] {
		mayMatch := l.Key == pattern || isPattern && strings.HasPrefix(l.Key, prefix)
		if !mayMatch {
			break
		}
		// Items that come after the same pattern do not wait for each other.
		if keyset.Match(pattern, l.Key) && !slices.Contains(l.After, pattern) {
			last = max(last, o.place(l))
		}
	}
	o.afterPart[pattern] = last
	return last
}

// search returns the index in byKey at which a key is, or would be.
func (o *requeueOrder) search(key string) (index int, found bool) {
	return slices.BinarySearchFunc(o.byKey, key, func(l *boardpb.Lease, key string) int { return cmp.Compare(l.Key, key) })
}
