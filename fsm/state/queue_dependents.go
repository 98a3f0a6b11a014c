package state

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// links is an index from a string, the head, to a set of keys. Mostly the head is something that items wait for, and the keys are
// those items. For example, it leads from a prerequisite to the items that need it, or from a key or pattern to the items that
// have it in their After.
type links struct {
	pairs     stringSet  // head NUL key
	published *stringSet // the copy that Views hold, which never changes; nil from a change until the next publish
}

func (s *links) add(head, key string) {
	s.pairs.Insert(head + "\x00" + key)
	s.published = nil
}

func (s *links) remove(head, key string) {
	s.pairs.Delete(head + "\x00" + key)
	s.published = nil
}

// move moves a key from one head to another. The head "" means that the key is not in the index.
func (s *links) move(key, from, to string) {
	if from != to && from != "" {
		s.remove(from, key)
	}
	if from != to && to != "" {
		s.add(to, key)
	}
}

func (s *links) has(head string) (found bool) {
	eachPair(&s.pairs, head+"\x00", func(_, _ string) bool {
		found = true
		return false
	})
	return found
}

func (s *links) publish() *stringSet {
	if s.published == nil && s.pairs.Len() > 0 {
		s.published = s.pairs.Copy()
	}
	return s.published
}

// heads calls each once for every head, in order.
func (s *links) heads(each func(head string)) { headsUnder(&s.pairs, "", each) }

func headsUnder(pairs *stringSet, prefix string, each func(head string)) {
	for from := prefix; ; {
		head := ""
		pairs.Ascend(from, func(pair string) bool {
			head, _, _ = strings.Cut(pair, "\x00")
			return false
		})
		if head == "" || !strings.HasPrefix(head, prefix) {
			return
		}
		each(head)
		from = head + "\x01" // sorts right behind all pairs of this head
	}
}

// eachPair visits the pairs that start with a prefix. The set may be nil.
func eachPair(pairs *stringSet, prefix string, each func(head, key string) bool) {
	if pairs == nil {
		return
	}
	pairs.Ascend(prefix, func(pair string) bool {
		head, key, _ := strings.Cut(pair, "\x00")
		return strings.HasPrefix(pair, prefix) && each(head, key)
	})
}

// newLinks are the links that a Txn has made, which the board's index does not have yet. Most Txns never read them, so they are
// indexed only at the first read.
type newLinks struct {
	unindexed []itemLinks         // what rewire has added since the last read; an item may come several times
	byHead    map[string][]string // no key twice under one head; a link stays even if the Txn cuts it again
	// known has the links that are in byHead. For each item that the Txn has linked, it also has a marker: a link with an empty head.
	known map[link]bool
}

type itemLinks struct {
	key          string
	needs, after []string
}

type link struct{ head, key string }

func (n *newLinks) reset() {
	clear(n.unindexed)
	*n = newLinks{unindexed: n.unindexed[:0]}
}

func (n *newLinks) index() {
	if n.known == nil && len(n.unindexed) > 0 {
		n.byHead, n.known = map[string][]string{}, map[link]bool{}
	}
	for _, item := range n.unindexed {
		n.known[link{key: item.key}] = true
		for _, head := range slices.Concat(item.needs, item.after) {
			if l := (link{head, item.key}); !n.known[l] {
				n.known[l] = true
				n.byHead[head] = append(n.byHead[head], item.key)
			}
		}
	}
	clear(n.unindexed)
	n.unindexed = n.unindexed[:0]
}

// rewire notes that this Txn has set an item's Needs or After, so that the method linked finds the item before the commit.
func (x *Txn) rewire(l *boardpb.Lease) {
	if missesStagedLinks(x) {
		return
	}
	x.newLinks.unindexed = append(x.newLinks.unindexed, itemLinks{l.Key, l.Needs, l.After})
}

// linked calls each for the items that have head in their Needs or their After. The function list picks that field from an item.
// First come the items in index, in the order of their keys, and then those that this Txn has linked.
func (x *Txn) linked(index pairIndex, head string, list func(*boardpb.Lease) []string, each func(*boardpb.Lease) bool) {
	x.newLinks.index()
	more := true
	eachKeyOf(index, head, func(key string) bool {
		// If this Txn has linked the item anew, index may be out of date for it. The loop below handles such items.
		if l := x.Lease(key); len(list(l)) > 0 && !x.newLinks.known[link{key: key}] {
			more = each(l)
		}
		return more
	})
	for i := 0; more && i < len(x.newLinks.byHead[head]); i++ {
		if l := x.Lease(x.newLinks.byHead[head][i]); slices.Contains(list(l), head) {
			more = each(l)
		}
	}
}

// CheckAfter says what is wrong with the entries of after, or "".
func CheckAfter(after []string) string {
	if len(after) == 0 {
		return ""
	}
	if len(after) > MaxNeeds {
		return fmt.Sprintf("%d entries, at most %d; a pattern can stand for many items", len(after), MaxNeeds)
	}
	patterns := 0
	sorted := slices.Sorted(slices.Values(after))
	for i, entry := range sorted {
		p, why := ParsePattern(entry)
		switch {
		case why != "":
			return fmt.Sprintf("%+.80q is neither a key nor a pattern: %s", entry, why)
		case i > 0 && entry == sorted[i-1]:
			return entry + " is named twice"
		case !p.Literal():
			patterns++
		}
	}
	if patterns > MaxAfterPatterns {
		return fmt.Sprintf("%d patterns, at most %d", patterns, MaxAfterPatterns)
	}
	return ""
}
