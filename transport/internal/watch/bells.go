package watch

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
)

// bells wakes the watchers of a board when that board has changed.
//
// The goroutine that applies commands wakes only Hub.Run, which then wakes the watchers of the boards that changed, and no
// others. So a thousand watchers do not slow the state machine, and the changes that come while Run is busy cause a single
// further round.
type bells struct {
	mu          sync.Mutex
	boards      map[string]*watched   // the boards that have watchers
	credentials []*boardpb.Credential // if these change, all watchers are woken, so that a watch ends when its credential does
}

type watched struct {
	seen  boardPosition
	bells []*bell
}

// bell wakes a few of the watchers of a board.
type bell struct {
	rung     atomic.Pointer[chan struct{}] // closed and replaced when the board changes
	watchers int
}

// wokenAtOnce is how many watchers one bell wakes. Run yields the processor between two bells, so that the answer to a write and
// the next write do not wait behind all watchers.
const wokenAtOnce = 32

// A boardPosition changes with every change of a board that a watcher must hear of.
type boardPosition struct {
	exists      bool
	incarnation string
	rev         uint64
}

func positionOf(v *state.View, board string) boardPosition {
	b := v.Board(board)
	if b == nil {
		return boardPosition{}
	}
	return boardPosition{exists: true, incarnation: b.Incarnation(), rev: b.Rev()}
}

// enter registers a watcher of a board and returns its bell. The watcher must call leave.
func (b *bells) enter(board string, v *state.View) *bell {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.boards == nil {
		b.boards = map[string]*watched{}
	}
	w := b.boards[board]
	if w == nil {
		w = &watched{seen: positionOf(v, board)}
		b.boards[board] = w
	}
	i := slices.IndexFunc(w.bells, func(one *bell) bool { return one.watchers < wokenAtOnce })
	if i < 0 {
		i = len(w.bells)
		w.bells = append(w.bells, newBell())
	}
	w.bells[i].watchers++
	return w.bells[i]
}

func (b *bells) leave(board string, from *bell) {
	b.mu.Lock()
	defer b.mu.Unlock()
	from.watchers--
	if from.watchers > 0 {
		return
	}
	w := b.boards[board]
	w.bells = slices.DeleteFunc(w.bells, func(one *bell) bool { return one == from })
	if len(w.bells) == 0 {
		delete(b.boards, board)
	}
}

func newBell() *bell {
	b, rung := &bell{}, make(chan struct{})
	b.rung.Store(&rung)
	return b
}

// changed returns a channel that is closed at the board's next change. Call it before reading the View, or a change in between
// is missed.
func (b *bell) changed() <-chan struct{} { return *b.rung.Load() }

func (b *bell) ring() {
	next := make(chan struct{})
	close(*b.rung.Swap(&next))
}

// Run rings the bells, and keeps the list of the cluster's addresses current, until ctx ends.
func (s *Hub) Run(ctx context.Context, n *node.Node) {
	for {
		changed := n.Changed()
		s.Member.UpdateRoster(n.View())
		s.followers.ringMoved(n.View())
		for _, bell := range s.bells.collectMoved(n.View()) {
			runtime.Gosched()
			bell.ring()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// collectMoved returns the bells of the boards that have changed since its last call.
func (b *bells) collectMoved(v *state.View) (moved []*bell) {
	b.mu.Lock()
	defer b.mu.Unlock()
	// The state machine replaces this slice when any credential changes, so comparing its length and address is enough.
	credentials := v.Cluster().Credentials
	credentialsChanged := len(credentials) != len(b.credentials) || len(credentials) > 0 && &credentials[0] != &b.credentials[0]
	b.credentials = credentials
	for board, w := range b.boards {
		if now := positionOf(v, board); now != w.seen || credentialsChanged {
			w.seen, moved = now, append(moved, w.bells...)
		}
	}
	return moved
}

// Listen lets a read that waits for news be woken like a watcher.
func (s *Hub) Listen(board string, now *state.View) (moved func() <-chan struct{}, leave func()) {
	bell := s.bells.enter(board, now)
	return bell.changed, func() { s.bells.leave(board, bell) }
}
