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
type asyncCalls struct {
	pending map[uint64]*asyncCall
	wake    chan struct{} // one token: somebody was answered
	expiry  *time.Timer   // fires when a deadline may have passed
	due     time.Time     // when it does; zero: it was not set

	mu       sync.Mutex
	answered []*asyncCall
	spare    []*asyncCall // what the loop has done with, to be filled again
}

// asyncCall is one of them.
type asyncCall struct {
	async     *asyncCalls
	id        uint64 // the caller's
	began     time.Time
	deadline  time.Time
	abandoned bool // the caller gave up, or its time is over

	command *boardpb.Command
	route   interface{ GiveUp(error) error } // into this node's log, or to the leader; nil: it was refused
	result  *boardpb.Result
	err     error          // *node.NotDone or *node.Unknown
	leader  *wirepb.Leader // whom the other node named

	query      *wirepb.ReadRequest // of a read; it has no command
	readAnswer *wirepb.ReadResponse
}

func newAsyncCalls() *asyncCalls {
	expiry := time.NewTimer(time.Hour)
	expiry.Stop()
	return &asyncCalls{pending: map[uint64]*asyncCall{}, wake: make(chan struct{}, 1), expiry: expiry}
}

// Answer and Wake are called by the node below.
func (a *asyncCall) Answer(r *boardpb.Result, err error) {
	a.async.mu.Lock()
	defer a.async.mu.Unlock()
	a.async.note(a, r, err)
}

func (a *asyncCall) Wake() { a.async.wakeLoop() }

// isAnswered tells an ask that was answered: what its caller hears first stays. It is called with mu held.
func (a *asyncCall) isAnswered() bool { return a.result != nil || a.err != nil || a.readAnswer != nil }

// note is called with mu held.
func (calls *asyncCalls) note(a *asyncCall, r *boardpb.Result, err error) {
	if !a.isAnswered() {
		a.result, a.err = r, err
		calls.answered = append(calls.answered, a)
	}
}

// answerReads answers reads that waited together, and wakes the loop.
func (calls *asyncCalls) answerReads(all []*asyncCall, answer func(*asyncCall) *wirepb.ReadResponse) {
	for _, a := range all {
		readAnswer := answer(a)
		calls.mu.Lock()
		if !a.isAnswered() {
			a.readAnswer = readAnswer
			calls.answered = append(calls.answered, a)
		}
		calls.mu.Unlock()
	}
	calls.wakeLoop()
}

func (calls *asyncCalls) wakeLoop() {
	concurrent.Notify(calls.wake)
}

// begin enqueues a command; n.Kick must follow. Its answer comes with taken, also a refusal.
func (calls *asyncCalls) begin(n *node.Node, a *asyncCall) {
	a.async = calls
	calls.pending[a.id] = a
	queued, r, err := n.Enqueue(a.command, a.deadline, a)
	if r != nil || err != nil {
		a.Answer(r, err)
		a.Wake()
		return
	}
	a.route = queued
	calls.expireBy(a.deadline)
}

// committed tells a command that this node's log answered.
func (a *asyncCall) committed() bool {
	_, here := a.route.(node.Enqueued)
	return here && a.err == nil
}

// forward sends a command to the leader, another node.
func (calls *asyncCalls) forward(f *peer.Forwarder, leader string, term uint64, a *asyncCall) {
	a.async = calls
	calls.pending[a.id] = a
	calls.expireBy(a.deadline)
	if call := f.Begin(leader, term, a.command, a.deadline, a); call != nil {
		a.route = call
	}
}

// Forwarded notes what another node answered. Wake must follow.
func (a *asyncCall) Forwarded(r *boardpb.Result, leader *wirepb.Leader) {
	a.async.mu.Lock()
	defer a.async.mu.Unlock()
	if !a.isAnswered() {
		a.leader = leader
	}
	a.async.note(a, r, nil)
}

// expireBy sees to it that late fires no later than a deadline.
func (calls *asyncCalls) expireBy(deadline time.Time) {
	if calls.due.IsZero() || deadline.Before(calls.due) {
		calls.due = deadline
		calls.expiry.Reset(time.Until(deadline))
	}
}

// takeAnswered answers those whose answers came since the last time. They are out no more.
func (calls *asyncCalls) takeAnswered() []*asyncCall {
	calls.mu.Lock()
	defer calls.mu.Unlock()
	done := calls.answered
	clear(calls.spare)
	calls.answered, calls.spare = calls.spare[:0], done
	for _, a := range done {
		delete(calls.pending, a.id)
	}
	return done
}

// giveUp ends the wait for a command, if it is out.
func (calls *asyncCalls) giveUp(id uint64, cause error) {
	a := calls.pending[id]
	if a == nil || a.abandoned {
		return
	}
	a.abandoned = true
	switch {
	case a.query != nil:
		a.Answer(nil, &node.NotDone{Why: "the read fence did not pass in time", Cause: cause})
	case a.route == nil:
		return // it was refused, and is about to be taken
	default:
		a.Answer(nil, a.route.GiveUp(cause))
	}
	a.Wake()
}

// extend leaves each command at least a second.
func (calls *asyncCalls) extend() {
	least := time.Now().Add(time.Second)
	for _, a := range calls.pending {
		if a.command != nil && a.deadline.Before(least) {
			a.deadline = least
		}
	}
}

// expire gives up what is past its deadline, when late fired.
func (calls *asyncCalls) expire() {
	now, next := time.Now(), time.Time{}
	for id, a := range calls.pending {
		switch {
		case !a.deadline.After(now):
			calls.giveUp(id, context.DeadlineExceeded)
		case next.IsZero() || a.deadline.Before(next):
			next = a.deadline
		}
	}
	if calls.due = next; !next.IsZero() {
		calls.expiry.Reset(next.Sub(now))
	}
}

// end gives up everything, with the stream.
func (calls *asyncCalls) end() {
	calls.expiry.Stop()
	for id := range calls.pending {
		calls.giveUp(id, context.Canceled)
	}
}
