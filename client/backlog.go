package client

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// The board's limits for items and for one Enqueue.
const (
	maxItemNeeds      = 1024
	maxItemDependents = 100_000
	maxItemBytes      = 1<<20 - 2<<10 // a request, less the rest of the command
	maxEnqueueItems   = 256
	maxEnqueueNeeds   = 4096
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
	dependents map[string]uint32
	order      []int // indexes, prerequisites first
}

func newBacklog(items []*boardpb.Item) (*backlog, error) {
	l := &backlog{items: items, index: make(map[string]int, len(items)), needs: make([][]string, len(items)), dependents: map[string]uint32{}}
	const groupHint = "split them into groups, and put an item for each group in between"
	lastDependent := map[string]int{}
	for i, item := range items {
		key := item.GetKey()
		if key == "" {
			return nil, refuseItem(i, boardpb.Code_CODE_BAD_KEY, "give each item its own key", "the item has no key")
		}
		if first, taken := l.index[key]; taken {
			return nil, refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, "give each item its own key", "%s is also the key of item %d", key, first)
		}
		l.index[key] = i
		for _, need := range item.Needs {
			if last, seen := lastDependent[need]; seen && last == i {
				continue
			}
			lastDependent[need], l.needs[i] = i, append(l.needs[i], need)
			if len(l.needs[i]) > maxItemNeeds {
				return nil, refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "%s needs more than %d items", key, maxItemNeeds)
			}
			if l.dependents[need]++; l.dependents[need] > maxItemDependents {
				return nil, refuseItem(i, boardpb.Code_CODE_BAD_REQUEST, groupHint, "more than %d items need %s", maxItemDependents, need)
			}
		}
		if size := proto.Size(item); size > maxItemBytes {
			return nil, refuseItem(i, boardpb.Code_CODE_TOO_LARGE, "store the data elsewhere and post a reference to it",
				"%s has %d bytes, and a request holds at most %d", key, size, maxItemBytes)
		}
	}
	return l, l.sort()
}

// sort keeps the list's order, but moves each prerequisite in front of the first item that needs
// it. The search has its own stack, because a chain may be as long as the list.
func (l *backlog) sort() error {
	entered, placed := make([]bool, len(l.items)), make([]bool, len(l.items))
	nextNeed := make([]int, len(l.items))
	var path []int
	for root := range l.items {
		if placed[root] {
			continue
		}
		for path = append(path, root); len(path) > 0; {
			i := path[len(path)-1]
			entered[i] = true
			if nextNeed[i] == len(l.needs[i]) {
				placed[i], l.order, path = true, append(l.order, i), path[:len(path)-1]
				continue
			}
			need, listed := l.index[l.needs[i][nextNeed[i]]]
			nextNeed[i]++
			switch {
			case !listed || placed[need]:
			case entered[need]:
				return l.refuseCycle(path[slices.Index(path, need):])
			default:
				path = append(path, need)
			}
		}
	}
	return nil
}

func (l *backlog) refuseCycle(cycle []int) error {
	const shown = 10
	var keys []string
	for _, i := range cycle {
		keys = append(keys, l.items[i].Key)
	}
	if hidden := len(keys) - shown; hidden > 0 {
		keys = slices.Replace(keys, shown/2, shown/2+hidden, fmt.Sprintf("(%d more)", hidden))
	}
	return refuseItem(cycle[0], boardpb.Code_CODE_BAD_REQUEST, "remove one of these needs",
		"the needs form a cycle: %s -> %s", strings.Join(keys, " -> "), keys[0])
}

// id leaves out priorities and delays, so that a second run with other ones still resumes the first.
func (l *backlog) id() string {
	h := sha256.New()
	var record []byte
	for _, i := range l.order {
		item := l.items[i]
		record = append(fmt.Appendf(record[:0], "%s %d ", item.Key, len(item.Value)), item.Value...)
		h.Write(record)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// batch returns as many items from an offset of the order as one Enqueue takes.
func (l *backlog) batch(offset int) []*boardpb.Item {
	var batch []*boardpb.Item
	needs, size := 0, 0
	for _, i := range l.order[offset:min(offset+maxEnqueueItems, len(l.order))] {
		needs, size = needs+len(l.needs[i]), size+proto.Size(l.items[i])
		if len(batch) > 0 && (needs > maxEnqueueNeeds || size > enqueueBytes) {
			break
		}
		item := proto.CloneOf(l.items[i])
		item.Needs = l.needs[i]
		item.ExpectedDependents += l.dependents[item.Key]
		batch = append(batch, item)
	}
	return batch
}
