package grpcapi

import (
	"context"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/peer"
	wirepb "raftboard/transport/pb"
)

// asyncCalls are the calls of one stream that need no goroutine, context or timer of their own: commands on their way into the
// log, and reads that wait together for the leader's confirmation.
//
// The stream's main loop starts them. Other goroutines put the answers into answered, and wake that loop once for all that came
// together. The mutex guards the fields that follow it, and the answer of each call. Only the loop changes the rest.
type asyncCalls struct {
	pending map[uint64]*asyncCall
	wake    chan struct{} // signals that there are answers
	expiry  *time.Timer   // fires when a deadline may have passed
	due     time.Time     // when expiry fires; zero if it is not set

	mu       sync.Mutex
	answered []*asyncCall
	spare    []*asyncCall // the slice that takeAnswered returned last, for reuse
}

// An asyncCall is a command or a read.
type asyncCall struct {
	async     *asyncCalls
	id        uint64 // chosen by the caller
	began     time.Time
	deadline  time.Time
	abandoned bool // the caller gave up, or its time is over

	command *boardpb.Command
	route   interface{ GiveUp(error) error } // its place in this node's queue or on the stream to the leader; nil if refused
	result  *boardpb.Result
	err     error          // *node.NotDone or *node.Unknown
	leader  *wirepb.Leader // the leader that the answering node named

	query      *wirepb.ReadRequest // set instead of command for a read
	readAnswer *wirepb.ReadResponse
}

func newAsyncCalls() *asyncCalls {
	expiry := time.NewTimer(time.Hour)
	expiry.Stop()
	return &asyncCalls{pending: map[uint64]*asyncCall{}, wake: make(chan struct{}, 1), expiry: expiry}
}

// Answer and Wake implement node.Asker.
func (a *asyncCall) Answer(r *boardpb.Result, err error) {
	a.async.mu.Lock()
	defer a.async.mu.Unlock()
	a.async.note(a, r, err)
}

func (a *asyncCall) Wake() { a.async.wakeLoop() }

// isAnswered tells whether a call has its answer. Only the first answer counts. The caller holds mu.
func (a *asyncCall) isAnswered() bool { return a.result != nil || a.err != nil || a.readAnswer != nil }

// note records an answer, unless the call has one. The caller holds mu.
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

// begin queues a command for this node's log. The caller must then call n.Kick. The answer comes through takeAnswered, even if
// it is an immediate refusal.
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

// committed tells whether the answer came from this node's own log, and not from another node or from an error.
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

// expireBy makes the timer fire no later than a deadline.
func (calls *asyncCalls) expireBy(deadline time.Time) {
	if calls.due.IsZero() || deadline.Before(calls.due) {
		calls.due = deadline
		calls.expiry.Reset(time.Until(deadline))
	}
}

// takeAnswered returns the calls that were answered since it last ran, and removes them from pending. The slice is valid until
// takeAnswered runs again.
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

// giveUp ends the wait for a call, if it is pending.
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
		return // it was refused, and that answer is waiting already
	default:
		a.Answer(nil, a.route.GiveUp(cause))
	}
	a.Wake()
}

// extend moves the deadline of each command to at least a second from now. It is for a slow link that is still making progress.
func (calls *asyncCalls) extend() {
	least := time.Now().Add(time.Second)
	for _, a := range calls.pending {
		if a.command != nil && a.deadline.Before(least) {
			a.deadline = least
		}
	}
}

// expire gives up the calls whose deadlines have passed, and sets the timer for the next.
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
	calls.due = next
	if !next.IsZero() {
		calls.expiry.Reset(next.Sub(now))
	}
}

// end gives up all calls when the stream ends.
func (calls *asyncCalls) end() {
	calls.expiry.Stop()
	for id := range calls.pending {
		calls.giveUp(id, context.Canceled)
	}
}
