package client

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
)

// This file prepares a list for PostAll: it checks the items, puts prerequisites first, and cuts the list into batches.

// The board's limits for items and for one Enqueue.
const (
	// maxItemNeeds limits the needs of an item, and separately its after entries.
	maxItemNeeds      = 1024
	maxAfterPatterns  = 16
	maxItemDependents = 100_000
	maxItemBytes      = 1<<20 - 2<<10 // a request, less the rest of the command
	maxEnqueueItems   = 256
	// maxEnqueueNeeds limits the needs and after entries of all items of one Enqueue together.
	maxEnqueueNeeds = 4096
	enqueueBytes    = 256 << 10 // a larger item is sent alone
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

// backlog is a list of items that was checked and put in the order of posting. It keeps no values.
type backlog struct {
	item       func(int) (*boardpb.Item, error) // the caller's items, which stay unchanged
	keys       keynames.Set                     // numbered like the items
	waits      []*waitsFor                      // the prerequisites of each item
	bytes      []uint32                         // how much room each item takes on the board
	valueBytes []uint32                         // the length of each item's value
	needed     keynames.Set                     // the keys that items wait for
	dependents []uint32                         // how many items wait for each key of needed
	order      []int                            // indexes, prerequisites first
}

// waitsFor holds the needs of an item and then its after entries, each without repeats.
type waitsFor struct {
	entries []string
	// needs is how many of the entries are needs.
	needs int
}

func (l *backlog) needs(i int) []string { return l.waits[i].entries[:l.waits[i].needs] }
func (l *backlog) after(i int) []string { return l.waits[i].entries[l.waits[i].needs:] }

const groupHint = "split them into groups, and put an item for each group in between"

func newBacklog(count int, itemAt func(int) (*boardpb.Item, error)) (*backlog, error) {
	l := &backlog{item: itemAt, waits: slices.Repeat([]*waitsFor{{}}, count),
		bytes: make([]uint32, count), valueBytes: make([]uint32, count)}
	for i := range count {
		item, err := itemAt(i)
		if err != nil {
			return nil, err
		}
		key := item.GetKey()
		if key == "" {
			return nil, refuseItem(i, boardpb.Code_CODE_BAD_KEY, "give each item its own key", "the item has no key")
		}
		if first, added := l.keys.Add(key); !added {
			return nil, refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, "give each item its own key", "%s is also the key of item %d", key, first)
		}
		needs := withoutRepeats(item.Needs)
		entries := slices.Concat(needs, withoutRepeats(item.After))
		if previous := l.waits[max(i-1, 0)]; previous.needs == len(needs) && slices.Equal(previous.entries, entries) {
			// Items of a list often wait for the same prerequisites, so neighbours share one waitsFor.
			l.waits[i] = previous
		} else if len(entries) > 0 {
			l.waits[i] = &waitsFor{entries, len(needs)}
		}
		if err := l.countPrerequisites(i); err != nil {
			return nil, err
		}
		if size := proto.Size(item); size > maxItemBytes {
			return nil, refuseItem(i, boardpb.Code_CODE_TOO_LARGE, "store the data elsewhere and post a reference to it",
				"%s has %d bytes, and a request holds at most %d", key, size, maxItemBytes)
		}
		l.bytes[i] = uint32(itemBytes(item))
		l.valueBytes[i] = uint32(len(item.Value))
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

// countPrerequisites checks an item's needs and after entries against the limits, and counts it as their dependent.
func (l *backlog) countPrerequisites(i int) error {
	key := l.keys.Key(i)
	patterns := 0
	switch {
	case len(l.needs(i)) > maxItemNeeds:
		return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "%s needs more than %d items", key, maxItemNeeds)
	case len(l.after(i)) > maxItemNeeds:
		return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, "name them with a pattern", "%s comes after more than %d items", key, maxItemNeeds)
	}
	for n, entry := range l.waits[i].entries {
		if n >= len(l.needs(i)) && isPattern(entry) {
			patterns++
			continue
		}
		needed, isNew := l.needed.Add(entry)
		if isNew {
			l.dependents = append(l.dependents, 0)
		}
		l.dependents[needed]++
		if l.dependents[needed] > maxItemDependents {
			return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "more than %d items need %s", maxItemDependents, entry)
		}
	}
	if patterns > maxAfterPatterns {
		return refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "%s comes after more than %d patterns", key, maxAfterPatterns)
	}
	return nil
}

// postingGraph says what must be posted before what. The first nodes are the items. Each after pattern is
// a further node, so that many items behind the same pattern share its edges.
type postingGraph struct {
	*backlog
	matches  map[string][]int // the items that each after pattern matches
	patterns keynames.Set     // numbered in the order of their nodes
}

func (g *postingGraph) name(node int) string {
	if node < g.keys.Len() {
		return g.keys.Key(node)
	}
	return g.patterns.Key(node - g.keys.Len())
}

// before returns the nodes that must be posted before a node.
func (g *postingGraph) before(node int) (nodes []int) {
	if node >= g.keys.Len() {
		return g.matches[g.name(node)]
	}
	for n, entry := range g.waits[node].entries {
		if n >= len(g.needs(node)) && isPattern(entry) {
			pattern, _ := g.patterns.Add(entry)
			nodes = append(nodes, g.keys.Len()+pattern)
		} else if i, listed := g.keys.Find(entry); listed {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// sort keeps the list's order, but moves each prerequisite in front of the first item that waits
// for it. The search has its own stack, because a chain may be as long as the list.
func (l *backlog) sort() error {
	g := &postingGraph{backlog: l, matches: afterMatches(&l.keys, l.after)}
	items := l.keys.Len()
	entered, placed := make([]bool, items+len(g.matches)), make([]bool, items+len(g.matches))
	l.order = make([]int, 0, items)
	var path []int
	// edges has, for each node of path, the prerequisites that are still to be visited.
	var edges [][]int
	enter := func(node int) {
		entered[node] = true
		path = append(path, node)
		edges = append(edges, g.before(node))
	}
	for root := range items {
		if placed[root] {
			continue
		}
		for enter(root); len(path) > 0; {
			top := len(path) - 1
			// A node without unvisited prerequisites gets its place in the order, unless it stands for a pattern.
			if i := path[top]; len(edges[top]) == 0 {
				placed[i] = true
				path, edges = path[:top], edges[:top]
				if i < items {
					l.order = append(l.order, i)
				}
				continue
			}
			first := edges[top][0]
			edges[top] = edges[top][1:]
			switch {
			case placed[first]:
			// The prerequisite was entered but has no place yet, so it is on the path: that is a cycle.
			case entered[first]:
				return l.refuseCycle(path[slices.Index(path, first):], g.name)
			default:
				enter(first)
			}
		}
	}
	return nil
}

func (l *backlog) refuseCycle(cycle []int, name func(int) string) error {
	const shown = 10
	if cycle[0] >= l.keys.Len() { // the refusal must name an item, and not a pattern
		cycle = slices.Concat(cycle[1:], cycle[:1])
	}
	var keys []string
	edges := "needs"
	for n, i := range cycle {
		keys = append(keys, name(i))
		if i >= l.keys.Len() || !slices.Contains(l.needs(i), name(cycle[(n+1)%len(cycle)])) {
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

// id is the hash under which the board records how far the list has got. It leaves out priorities and delays, so that
// a second run with other ones still resumes the first.
func (l *backlog) id() (string, error) {
	h := sha256.New()
	var record []byte
	for _, i := range l.order {
		item, err := l.item(i)
		if err != nil {
			return "", err
		}
		// The record begins with "KEY LENGTH VALUE".
		record = append(append(record[:0], item.Key...), ' ')
		record = strconv.AppendInt(record, int64(len(item.Value)), 10)
		record = append(append(record, ' '), item.Value...)
		for _, file := range item.Attachments { // without the ticket, which changes once the content has been deleted
			record = fmt.Appendf(record, " %q %s", file.GetName(), file.GetSha256())
		}
		h.Write(record)
	}
	return hex.EncodeToString(h.Sum(nil)[:16]), nil
}

// batch returns as many items from an offset of the order as one Enqueue takes.
func (l *backlog) batch(offset int) ([]*boardpb.Item, error) {
	batch := make([]*boardpb.Item, 0, min(maxEnqueueItems, len(l.order)-offset))
	needs, size := 0, 0
	for _, i := range l.order[offset:min(offset+maxEnqueueItems, len(l.order))] {
		item, err := l.item(i)
		if err != nil {
			return nil, err
		}
		needs += len(l.waits[i].entries)
		size += proto.Size(item)
		if len(batch) > 0 && (needs > maxEnqueueNeeds || size > enqueueBytes) {
			break
		}
		dependents := uint32(0)
		if needed, is := l.needed.Find(item.Key); is {
			dependents = l.dependents[needed]
		}
		// Send a copy without repeated prerequisites, and say how many items of the list need this one. The board then keeps it
		// until those are posted, even if it is done before.
		if dependents > 0 || len(l.needs(i)) < len(item.Needs) || len(l.after(i)) < len(item.After) {
			item = proto.CloneOf(item)
			item.Needs, item.After = l.needs(i), l.after(i)
			item.ExpectedDependents += dependents
		}
		batch = append(batch, item)
	}
	return batch, nil
}
