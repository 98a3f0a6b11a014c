package grpcapi

import (
	"context"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/system/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/peer"
	wirepb "raftboard/transport/pb"
)

// asks are calls of one stream that need no goroutine, context or timer of their own: commands on
// their way into this node's log, and reads that wait for a fence together. The loop of the stream
// begins them, and is woken once for all that were answered together. That loop alone touches them,
// but for what mu guards.
type asks struct {
	out  map[uint64]*ask
	wake chan struct{} // one token: somebody was answered
	late *time.Timer   // fires when a deadline may have passed
	due  time.Time     // when it does; zero: it was not set

	mu       sync.Mutex
	answered []*ask
	spare    []*ask // what the loop has done with, to be filled again
}

// ask is one of them.
type ask struct {
	asks     *asks
	id       uint64 // the caller's
	began    time.Time
	deadline time.Time
	left     bool // the caller gave up, or its time is over

	command *boardpb.Command
	way     interface{ GiveUp(error) error } // into this node's log, or to the leader; nil: it was refused
	result  *boardpb.Result
	err     error          // *node.NotDone or *node.Unknown
	leader  *wirepb.Leader // whom the other node named

	query *wirepb.ReadRequest // of a read; it has no command
	shown *wirepb.ReadResponse
}

func newAsks() *asks {
	late := time.NewTimer(time.Hour)
	late.Stop()
	return &asks{out: map[uint64]*ask{}, wake: make(chan struct{}, 1), late: late}
}

// Answer and Wake are called by the node below.
func (a *ask) Answer(r *boardpb.Result, err error) {
	a.asks.mu.Lock()
	defer a.asks.mu.Unlock()
	a.asks.note(a, r, err)
}

func (a *ask) Wake() { a.asks.ring() }

// over tells an ask that was answered: what its caller hears first stays. It is called with mu held.
func (a *ask) over() bool { return a.result != nil || a.err != nil || a.shown != nil }

// note is called with mu held.
func (as *asks) note(a *ask, r *boardpb.Result, err error) {
	if !a.over() {
		a.result, a.err = r, err
		as.answered = append(as.answered, a)
	}
}

// show answers reads that waited together, and wakes the loop.
func (as *asks) show(all []*ask, answer func(*ask) *wirepb.ReadResponse) {
	for _, a := range all {
		shown := answer(a)
		as.mu.Lock()
		if !a.over() {
			a.shown = shown
			as.answered = append(as.answered, a)
		}
		as.mu.Unlock()
	}
	as.ring()
}

func (as *asks) ring() {
	concurrent.Notify(as.wake)
}

// begin enqueues a command; n.Kick must follow. Its answer comes with taken, also a refusal.
func (as *asks) begin(n *node.Node, a *ask) {
	a.asks = as
	as.out[a.id] = a
	queued, r, err := n.Enqueue(a.command, a.deadline, a)
	if r != nil || err != nil {
		a.Answer(r, err)
		a.Wake()
		return
	}
	a.way = queued
	as.expect(a.deadline)
}

// committed tells a command that this node's log answered.
func (a *ask) committed() bool {
	_, here := a.way.(node.Enqueued)
	return here && a.err == nil
}

// forward sends a command to the leader, another node.
func (as *asks) forward(f *peer.Forwarder, leader string, term uint64, a *ask) {
	a.asks = as
	as.out[a.id] = a
	as.expect(a.deadline)
	if call := f.Begin(leader, term, a.command, a.deadline, a); call != nil {
		a.way = call
	}
}

// Forwarded notes what another node answered. Wake must follow.
func (a *ask) Forwarded(r *boardpb.Result, leader *wirepb.Leader) {
	a.asks.mu.Lock()
	defer a.asks.mu.Unlock()
	if !a.over() {
		a.leader = leader
	}
	a.asks.note(a, r, nil)
}

// expect sees to it that late fires no later than a deadline.
func (as *asks) expect(deadline time.Time) {
	if as.due.IsZero() || deadline.Before(as.due) {
		as.due = deadline
		as.late.Reset(time.Until(deadline))
	}
}

// taken answers those whose answers came since the last time. They are out no more.
func (as *asks) taken() []*ask {
	as.mu.Lock()
	defer as.mu.Unlock()
	done := as.answered
	clear(as.spare)
	as.answered, as.spare = as.spare[:0], done
	for _, a := range done {
		delete(as.out, a.id)
	}
	return done
}

// giveUp ends the wait for a command, if it is out.
func (as *asks) giveUp(id uint64, cause error) {
	a := as.out[id]
	if a == nil || a.left {
		return
	}
	a.left = true
	switch {
	case a.query != nil:
		a.Answer(nil, &node.NotDone{Why: "the read fence did not pass in time", Cause: cause})
	case a.way == nil:
		return // it was refused, and is about to be taken
	default:
		a.Answer(nil, a.way.GiveUp(cause))
	}
	a.Wake()
}

// extend leaves each command at least a second.
func (as *asks) extend() {
	least := time.Now().Add(time.Second)
	for _, a := range as.out {
		if a.command != nil && a.deadline.Before(least) {
			a.deadline = least
		}
	}
}

// expire gives up what is past its deadline, when late fired.
func (as *asks) expire() {
	now, next := time.Now(), time.Time{}
	for id, a := range as.out {
		switch {
		case !a.deadline.After(now):
			as.giveUp(id, context.DeadlineExceeded)
		case next.IsZero() || a.deadline.Before(next):
			next = a.deadline
		}
	}
	if as.due = next; !next.IsZero() {
		as.late.Reset(next.Sub(now))
	}
}

// end gives up everything, with the stream.
func (as *asks) end() {
	as.late.Stop()
	for id := range as.out {
		as.giveUp(id, context.Canceled)
	}
}
