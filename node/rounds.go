package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/fsm/state"
)

// rounds answers many reads with one question: those that arrive while a round is out share the
// next one. One goroutine starts them, and each round wakes its readers once. Over a long link the next
// round does not wait for the one that is out, because its reads would then take two round trips.
type rounds struct {
	n    *Node
	pass func() (index uint64, err error) // the question; bounded in time
	wake chan struct{}                    // one token: somebody waits

	count atomic.Uint64 // rounds so far

	mu   sync.Mutex
	next *round   // collects reads
	late []*round // passed, and wait for the state machine; with any, one goroutine watches it
}

// round is what its readers wait for.
type round struct {
	passed chan struct{} // closed when the rest is set, except for the view of a late round
	index  uint64
	err    error
	seen   chan struct{} // closed when view is set; nil in a round that failed
	view   *state.View   // of index at least; nil: it was not reached in time
	began  time.Time     // of the wait for it
}

func newRounds(n *Node, pass func() (uint64, error)) *rounds {
	return &rounds{n: n, pass: pass, wake: make(chan struct{}, 1)}
}

// join waits for a round that begins after the call.
func (r *rounds) join(ctx context.Context) (*round, error) {
	r.mu.Lock()
	mine := r.next
	if mine == nil {
		mine = &round{passed: make(chan struct{})}
		r.next = mine
		select {
		case r.wake <- struct{}{}:
		default:
		}
	}
	r.mu.Unlock()
	if err := r.await(ctx, mine.passed); err != nil {
		return nil, err
	}
	return mine, mine.err
}

// read waits for a round and, until a time, for the state that it asks for. That is mostly there
// when the round passes, and then no timer is needed.
func (r *rounds) read(ctx context.Context, until time.Time) (*state.View, error) {
	mine, err := r.join(ctx)
	if err != nil {
		return nil, err
	}
	if mine.seen != mine.passed {
		ctx, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		if err := r.await(ctx, mine.seen); err != nil {
			return nil, err
		}
	}
	if mine.view == nil {
		return nil, &NotDone{Why: "this node did not reach the leader's state in time"}
	}
	return mine.view, nil
}

func (r *rounds) await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return &NotDone{Why: "the read fence did not pass in time", Cause: ctx.Err()}
	case <-r.n.stop:
		return &NotDone{Why: "this node is stopping"}
	}
}

// run runs rounds while somebody waits, until the node stops.
func (r *rounds) run() {
	for {
		select {
		case <-r.wake:
		case <-r.n.stop:
			return
		}
		r.mu.Lock()
		mine := r.next
		r.next = nil
		r.mu.Unlock()
		if mine != nil {
			r.begin(mine)
		}
	}
}

// roundsPerTrip is how many rounds may begin within one round trip.
const roundsPerTrip = 16

// begin starts a round, and returns when the next one may start.
func (r *rounds) begin(mine *round) {
	trip := r.n.transport.trips.toMajority()
	if trip < nearRoundTrip {
		r.settle(mine)
		return
	}
	r.n.loops.Go(func() { r.settle(mine) })
	select {
	case <-mine.passed:
	case <-time.After(max(trip/roundsPerTrip, time.Millisecond)):
	}
}

// settle runs one round. Its readers wait for the state machine beside the rounds that follow.
func (r *rounds) settle(mine *round) {
	r.count.Add(1)
	mine.index, mine.err = r.pass()
	if mine.err != nil {
		close(mine.passed)
		return
	}
	if v := r.n.fsm.View(); v.Applied() >= mine.index {
		mine.seen, mine.view = mine.passed, v
		close(mine.passed)
		return
	}
	mine.seen, mine.began = make(chan struct{}), time.Now()
	close(mine.passed)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.late = append(r.late, mine); len(r.late) == 1 {
		r.n.futures.Go(r.watchLate)
	}
}

// watchLate answers late rounds as the state machine reaches them, until there is none. A round
// that has waited for longer than any read may is given up.
func (r *rounds) watchLate() {
	patience := time.NewTicker(readTimeout / 4)
	defer patience.Stop()
	for {
		changed := r.n.fsm.Changed()
		if !r.answerLate(r.n.fsm.View(), time.Now()) {
			return
		}
		select {
		case <-changed:
		case <-patience.C:
		case <-r.n.stop:
			return
		}
	}
}

// answerLate answers what a View reaches, and whether any round is left.
func (r *rounds) answerLate(v *state.View, now time.Time) (left bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.late = slices.DeleteFunc(r.late, func(late *round) bool {
		reached := v.Applied() >= late.index
		if reached {
			late.view = v
		}
		if reached || now.Sub(late.began) > readTimeout {
			close(late.seen)
			return true
		}
		return false
	})
	return len(r.late) > 0
}
