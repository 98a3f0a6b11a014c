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

// bells wake the watchers of a board when that board has moved. What applies commands tells one
// goroutine of every publication; this one wakes the thousand that watch, and nobody who watches
// another board. While it does so, further publications become one.
type bells struct {
	mu          sync.Mutex
	boards      map[string]*watched   // those that are
	credentials []*boardpb.Credential // as they were: who watches by one that ended hears of it at once
}

type watched struct {
	seen  boardPosition
	bells []*bell
}

// bell wakes a few of the watchers of a board.
type bell struct {
	rung     atomic.Pointer[chan struct{}] // closed when the board moves on from what was seen
	watchers int
}

// wokenAtOnce is how many watchers one bell wakes. Between two bells everybody else has a turn: the
// answer to the write that they are told of, and the next write.
const wokenAtOnce = 32

// boardPosition is what changes with everything that a watcher hears of.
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

// enter gives a watcher of a board its bell, until leave.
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
	if from.watchers--; from.watchers > 0 {
		return
	}
	w := b.boards[board]
	if w.bells = slices.DeleteFunc(w.bells, func(one *bell) bool { return one == from }); len(w.bells) == 0 {
		delete(b.boards, board)
	}
}

func newBell() *bell {
	b, rung := &bell{}, make(chan struct{})
	b.rung.Store(&rung)
	return b
}

// changed is closed when the board moves, between enter and leave. Take it before looking at
// the View.
func (b *bell) changed() <-chan struct{} { return *b.rung.Load() }

func (b *bell) ring() {
	next := make(chan struct{})
	close(*b.rung.Swap(&next))
}

// Run rings, and keeps the roster current, until ctx ends.
func (s *Hub) Run(ctx context.Context, n *node.Node) {
	for {
		changed := n.Changed()
		s.Member.UpdateRoster(n.View())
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

// collectMoved answers the bells of the boards that moved since it was called last.
func (b *bells) collectMoved(v *state.View) (moved []*bell) {
	b.mu.Lock()
	defer b.mu.Unlock()
	credentials := v.Cluster().Credentials // replaced when one changes
	credentialsChanged := len(credentials) != len(b.credentials) || len(credentials) > 0 && &credentials[0] != &b.credentials[0]
	b.credentials = credentials
	for board, w := range b.boards {
		if now := positionOf(v, board); now != w.seen || credentialsChanged {
			w.seen, moved = now, append(moved, w.bells...)
		}
	}
	return moved
}

// Listen gives a held read the bell that a watcher would get.
func (s *Hub) Listen(board string, now *state.View) (moved func() <-chan struct{}, leave func()) {
	bell := s.bells.enter(board, now)
	return bell.changed, func() { s.bells.leave(board, bell) }
}
