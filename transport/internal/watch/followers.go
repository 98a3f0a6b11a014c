package watch

import (
	"slices"
	"sync"

	"raftboard/fsm/journal"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
)

// followers wakes the readers of a run when one of its items has changed. It reads in each board's journals which items those are.
// So a commit costs the same however many runs have readers.
type followers struct {
	mu     sync.Mutex
	boards map[string]*followed // the boards that have readers
}

type followed struct {
	seen     journalMarks
	byKey    map[string][]*follower
	byParent map[uint64][]*follower // those that follow children too, by the leaseinfo.ParentSum of their key
}

// journalMarks says how far the readers of a board have been told of its changes.
type journalMarks struct {
	applied          uint64
	items, outputs   journal.Position
	exists, isClosed bool
}

func marksOf(v *state.View, b *state.Board) journalMarks {
	if b == nil {
		return journalMarks{applied: v.Applied()}
	}
	return journalMarks{applied: v.Applied(), items: b.Journal(), outputs: b.OutputJournal(), exists: true, isClosed: b.Closed()}
}

type follower struct{ moved chan struct{} }

// ListenToRun lets a read that waits for the events of a run be woken by the changes of that run.
func (s *Hub) ListenToRun(board, key string, children bool, now *state.View) (moved <-chan struct{}, leave func()) {
	all, one, sum := &s.followers, &follower{make(chan struct{}, 1)}, leaseinfo.ParentSum(key)
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.boards == nil {
		all.boards = map[string]*followed{}
	}
	f := all.boards[board]
	if f == nil {
		f = &followed{seen: marksOf(now, now.Board(board)), byKey: map[string][]*follower{}, byParent: map[uint64][]*follower{}}
		all.boards[board] = f
	}
	f.byKey[key] = append(f.byKey[key], one)
	if children {
		f.byParent[sum] = append(f.byParent[sum], one)
	}
	return one.moved, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		removeFollower(f.byKey, key, one)
		removeFollower(f.byParent, sum, one)
		if len(f.byKey) == 0 {
			delete(all.boards, board)
		}
	}
}

func removeFollower[K comparable](from map[K][]*follower, key K, one *follower) {
	if from[key] = slices.DeleteFunc(from[key], func(other *follower) bool { return other == one }); len(from[key]) == 0 {
		delete(from, key)
	}
}

func ring(list []*follower) {
	for _, one := range list {
		concurrent.Notify(one.moved)
	}
}

// ringMoved wakes the readers of the runs that have changed since its last call.
func (all *followers) ringMoved(v *state.View) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for name, f := range all.boards {
		if v.Applied() >= f.seen.applied { // the first reader may have brought a newer View
			f.ringMoved(v, v.Board(name))
		}
	}
}

func (f *followed) ringMoved(v *state.View, b *state.Board) {
	was, now := f.seen, marksOf(v, b)
	f.seen = now
	// The board was replaced, loaded from a snapshot or closed, or it has its first output.
	if now.items.Of != was.items.Of || now.outputs.Of != was.outputs.Of || now.exists != was.exists || now.isClosed != was.isClosed {
		for _, list := range f.byKey {
			ring(list)
		}
		return
	}
	tree := ancestors{b: b, readers: f.byParent}
	changed := func(table journal.Table, key []byte) {
		if table != journal.Leases && table != journal.Output {
			return
		}
		ring(f.byKey[string(key)])
		if len(f.byParent) > 0 && b.HasChildItems() {
			tree.ringAbove(string(key))
		}
	}
	was.items.Until(now.items, changed)
	was.outputs.Until(now.outputs, changed)
}

// ancestors wakes the readers of all that lies above the items that have changed in one View. It visits each item once.
type ancestors struct {
	b       *state.Board
	readers map[uint64][]*follower
	met     map[string]bool
	item    boardpb.Lease
}

// ringAbove does not recurse, because a chain of children can be very long.
func (a *ancestors) ringAbove(key string) {
	if a.met == nil {
		a.met = map[string]bool{}
	}
	for left := []string{key}; len(left) > 0; {
		key, left = left[len(left)-1], left[:len(left)-1]
		if key == "" || a.met[key] || !a.b.PeekLease(key, &a.item) {
			continue
		}
		a.met[key] = true
		a.b.ParentSums(&a.item, func(sum uint64, parent string) {
			ring(a.readers[sum])
			left = append(left, parent)
		})
	}
}
