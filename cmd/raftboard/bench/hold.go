package bench

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
)

// Held is a crowd of workers who are busy: loops that hold leases, and send nothing but the
// keepalives of their clients.
type Held struct {
	Leases []*client.Lease

	b    *Board
	beat *client.Loop // holds as much as the others, and is renewed by hand
}

// openingAtOnce is how many loops of one client are opened at the same time.
const openingAtOnce = 32

// Hold opens loops that hold so many leases each, spread over the connections. Loops and leases
// live for the default time of a loop from each renewal, so that a window which lasts longer shows
// every renewal that did not come.
func (b *Board) Hold(ctx context.Context, loops, leases int) (*Held, error) {
	h := &Held{b: b, Leases: make([]*client.Lease, (loops+1)*leases)}
	var all errgroup.Group
	for first := range b.clients {
		clients := min(len(b.clients), loops)
		var some errgroup.Group
		some.SetLimit(openingAtOnce)
		all.Go(func() error {
			for i := first; i < loops; i += clients {
				some.Go(func() error {
					_, err := h.open(ctx, i, leases, client.LoopOptions{})
					return err
				})
			}
			return some.Wait()
		})
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	var err error
	h.beat, err = h.open(ctx, loops, leases, client.LoopOptions{Manual: true})
	return h, err
}

func (h *Held) open(ctx context.Context, i, leases int, opts client.LoopOptions) (*client.Loop, error) {
	l, err := h.b.clients[i%len(h.b.clients)].Board(h.b.name).OpenLoop(ctx, opts)
	if err != nil || leases == 0 {
		return l, err
	}
	keys := make([]string, leases)
	for n := range keys {
		keys[n] = fmt.Sprintf("claims/h%d-%d", i, n)
	}
	got, res, err := l.ClaimAll(ctx, keys, client.ClaimOptions{Duration: l.TTL()})
	if err := done(res, err); err != nil {
		return l, fmt.Errorf("loop %d: %w", i, err)
	}
	copy(h.Leases[i*leases:], got)
	return l, nil
}

// Renew is one keepalive for one more loop like the others: what it takes is what theirs take.
func (h *Held) Renew(ctx context.Context, _ int) error { return done(h.beat.Keepalive(ctx)) }

// Expired counts the leases that ended, though everybody who holds one is alive: by what the board
// counted, and by what the clients had to think. Either should be 0.
func (h *Held) Expired(ctx context.Context) (board, clients int64, err error) {
	stats, _, err := h.b.clients[0].Board(h.b.name).Stats(ctx, client.ReadOptions{})
	for _, l := range h.Leases {
		if concurrent.Closed(l.Lost()) {
			clients++
		}
	}
	return int64(stats.GetCounters().GetExpiries()), clients, err
}

// hold is the workload: the operation is a keepalive, and a lease that expired is an error.
func (b *Board) hold(ctx context.Context, l Load, loops, leases int) (*Sample, error) {
	h, err := b.Hold(ctx, loops, leases)
	if err != nil {
		return nil, err
	}
	if l.Callers = 1; l.Rate == 0 {
		l.Rate = holdRate
	}
	s, err := l.Run(ctx, Work{Do: h.Renew})
	if err != nil {
		return nil, err
	}
	board, clients, err := h.Expired(ctx)
	for kind, n := range map[string]int64{"lease expired": board, "lease lost": clients} {
		if n > 0 {
			s.Errors[kind] = n
		}
	}
	return s, err
}

// holdRate is how often a second the workload hold sends a keepalive to time it.
const holdRate = 5

// heldAtMost bounds what a board can hold.
const heldAtMost = state.MaxLoops / 2
