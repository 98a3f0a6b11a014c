package client

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// The board's limits for items and for one Enqueue.
const (
	maxItemNeeds      = 1024 // and as many after entries
	maxAfterPatterns  = 16
	maxItemDependents = 100_000
	maxItemBytes      = 1<<20 - 2<<10 // a request, less the rest of the command
	maxEnqueueItems   = 256
	maxEnqueueNeeds   = 4096      // and after entries
	enqueueBytes      = 256 << 10 // a larger item is sent alone
)

// ItemError says which item of a list was refused. It wraps an *Error.
type ItemError struct {
	Index int // in the list that PostAll was given
	Err   error
}

func (e *ItemError) Error() string { return fmt.Sprintf("item %d: %v", e.Index, e.Err) }

// Unwrap returns the refusal.
func (e *ItemError) Unwrap() error { return e.Err }

func refuseItem(index int, code boardpb.Code, hint, format string, args ...any) error {
	return &ItemError{Index: index, Err: &Error{Result: &boardpb.Result{Code: code, Message: fmt.Sprintf(format, args...), Hint: hint}}}
}

// backlog is a list of items that was checked and put in the order of posting.
type backlog struct {
	items      []*boardpb.Item // the caller's, which stay unchanged
	index      map[string]int  // by key
	needs      [][]string      // of each item, without repeats
	after      [][]string      // likewise
	sizes      []int32         // of each item, encoded
	dependents map[string]uint32
	order      []int // indexes, prerequisites first
}

const groupHint = "split them into groups, and put an item for each group in between"

func newBacklog(items []*boardpb.Item) (*backlog, error) {
	l := &backlog{items: items, index: make(map[string]int, len(items)), dependents: map[string]uint32{},
		needs: make([][]string, len(items)), after: make([][]string, len(items)), sizes: make([]int32, len(items))}
	for i, item := range items {
		key := item.GetKey()
		if key == "" {
			return nil, refuseItem(i, boardpb.Code_CODE_BAD_KEY, "give each item its own key", "the item has no key")
		}
		if first, taken := l.index[key]; taken {
			return nil, refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, "give each item its own key", "%s is also the key of item %d", key, first)
		}
		l.index[key], l.needs[i], l.after[i] = i, withoutRepeats(item.Needs), withoutRepeats(item.After)
		if err := l.countPrerequisites(i); err != nil {
			return nil, err
		}
		size := proto.Size(item)
		if l.sizes[i] = int32(size); size > maxItemBytes {
			return nil, refuseItem(i, boardpb.Code_CODE_TOO_LARGE, "store the data elsewhere and post a reference to it",
				"%s has %d bytes, and a request holds at most %d", key, size, maxItemBytes)
		}
	}
	return l, l.sort()
}

func withoutRepeats(keys []string) []string {
	if len(keys) < 2 {
		return keys
	}
	seen := make(map[string]bool, len(keys))
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		repeated := seen[key]
		seen[key] = true
		return repeated
	})
}

// prerequisites lists the needs of an item, and then its after entries.
func (l *backlog) prerequisites(i int) []string {
	if len(l.after[i]) == 0 {
		return l.needs[i]
	}
	return slices.Concat(l.needs[i], l.after[i])
}

// countPrerequisites checks an item's needs and after entries against the limits, and counts it as their dependent.
func (l *backlog) countPrerequisites(i int) error {
	key, patterns := l.items[i].Key, 0
	switch {
	case len(l.needs[i]) > maxItemNeeds:
		return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "%s needs more than %d items", key, maxItemNeeds)
	case len(l.after[i]) > maxItemNeeds:
		return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, "name them with a pattern", "%s comes after more than %d items", key, maxItemNeeds)
	}
	for n, entry := range l.prerequisites(i) {
		if n >= len(l.needs[i]) && isPattern(entry) {
			patterns++
		} else if l.dependents[entry]++; l.dependents[entry] > maxItemDependents {
			return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "more than %d items need %s", maxItemDependents, entry)
		}
	}
	if patterns > maxAfterPatterns {
		return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "%s comes after more than %d patterns", key, maxAfterPatterns)
	}
	return nil
}

// graph gives the name of each node, and the nodes that must be posted before it. The first nodes are the items.
// Each after pattern is one more, so that many items behind the same pattern share its edges.
func (l *backlog) graph() (names []string, before [][]int) {
	names, before = make([]string, len(l.items)), make([][]int, len(l.items))
	for i, item := range l.items {
		names[i] = item.Key
	}
	matches, nodeOf := afterMatches(names, l.after), map[string]int{}
	for i := range l.items {
		for n, entry := range l.prerequisites(i) {
			node, listed := l.index[entry]
			if n >= len(l.needs[i]) && isPattern(entry) {
				if node, listed = nodeOf[entry]; !listed {
					node, listed, nodeOf[entry] = len(names), true, len(names)
					names, before = append(names, entry), append(before, matches[entry])
				}
			}
			if listed {
				before[i] = append(before[i], node)
			}
		}
	}
	return names, before
}

// sort keeps the list's order, but moves each prerequisite in front of the first item that waits
// for it. The search has its own stack, because a chain may be as long as the list.
func (l *backlog) sort() error {
	names, before := l.graph()
	entered, placed := make([]bool, len(names)), make([]bool, len(names))
	l.order = make([]int, 0, len(l.items))
	var path []int
	for root := range l.items {
		if placed[root] {
			continue
		}
		for path = append(path, root); len(path) > 0; {
			i := path[len(path)-1]
			entered[i] = true
			if len(before[i]) == 0 {
				if placed[i], path = true, path[:len(path)-1]; i < len(l.items) {
					l.order = append(l.order, i)
				}
				continue
			}
			first := before[i][0]
			before[i] = before[i][1:]
			switch {
			case placed[first]:
			case entered[first]:
				return l.refuseCycle(path[slices.Index(path, first):], names)
			default:
				path = append(path, first)
			}
		}
	}
	return nil
}

func (l *backlog) refuseCycle(cycle []int, names []string) error {
	const shown = 10
	if cycle[0] >= len(l.items) { // the refusal must name an item, and not a pattern
		cycle = slices.Concat(cycle[1:], cycle[:1])
	}
	var keys []string
	edges := "needs"
	for n, i := range cycle {
		keys = append(keys, names[i])
		if i >= len(l.items) || !slices.Contains(l.needs[i], names[cycle[(n+1)%len(cycle)]]) {
			edges = "needs and after entries"
		}
	}
	if hidden := len(keys) - shown; hidden > 0 {
		keys = slices.Replace(keys, shown/2, shown/2+hidden, fmt.Sprintf("(%d more)", hidden))
	}
	return &ItemError{Index: cycle[0], Err: &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "cycle",
		Message: fmt.Sprintf("the %s form a cycle: %s -> %s", edges, strings.Join(keys, " -> "), keys[0]),
		Hint:    "remove one of these " + edges}}}
}

// id leaves out priorities and delays, so that a second run with other ones still resumes the first.
func (l *backlog) id() string {
	h := sha256.New()
	var record []byte
	for _, i := range l.order {
		item := l.items[i]
		record = strconv.AppendInt(append(append(record[:0], item.Key...), ' '), int64(len(item.Value)), 10)
		record = append(append(record, ' '), item.Value...)
		h.Write(record)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// batch returns as many items from an offset of the order as one Enqueue takes.
func (l *backlog) batch(offset int) []*boardpb.Item {
	batch := make([]*boardpb.Item, 0, min(maxEnqueueItems, len(l.order)-offset))
	needs, size := 0, 0
	for _, i := range l.order[offset:min(offset+maxEnqueueItems, len(l.order))] {
		needs, size = needs+len(l.needs[i])+len(l.after[i]), size+int(l.sizes[i])
		if len(batch) > 0 && (needs > maxEnqueueNeeds || size > enqueueBytes) {
			break
		}
		item := l.items[i]
		if dependents := l.dependents[item.Key]; dependents > 0 || len(l.needs[i]) < len(item.Needs) || len(l.after[i]) < len(item.After) {
			item = proto.CloneOf(item)
			item.Needs, item.After = l.needs[i], l.after[i]
			item.ExpectedDependents += dependents
		}
		batch = append(batch, item)
	}
	return batch
}
