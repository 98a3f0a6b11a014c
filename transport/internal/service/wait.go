package service

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// MaxHeld bounds the calls that this node holds for claims that wait. They take no place among
// the calls in flight.
const MaxHeld = 16_384

// answerEarly is how long before its deadline a held call is answered, so that the answer arrives.
const answerEarly = 100 * time.Millisecond

// heldCalls are the calls of this node for claims that wait on a board. What became of a claim is
// told by what this node applies, whichever node leads (SPEC LS-16).
type heldCalls struct {
	mu    sync.Mutex
	calls map[claimOf][]*heldCall
}

// claimOf is the identity of a claim on a board, as state.WaitID makes it.
type claimOf struct{ board, id string }

// heldCall is told once what its claim came to, with nil that it must ask.
type heldCall struct{ told chan *boardpb.Result }

func newHeldCalls() *heldCalls { return &heldCalls{calls: map[claimOf][]*heldCall{}} }

// hold makes a place for what a claim comes to. It is made before the claim is proposed, so that
// nothing is missed, and taken away by release.
func (h *heldCalls) hold(of claimOf) *heldCall {
	call := &heldCall{told: make(chan *boardpb.Result, 1)}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls[of] = append(h.calls[of], call)
	return call
}

func (h *heldCalls) release(of claimOf, call *heldCall) {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := slices.DeleteFunc(h.calls[of], func(other *heldCall) bool { return other == call })
	if h.calls[of] = rest; len(rest) == 0 {
		delete(h.calls, of)
	}
}

// Served is told by the state machine of claims that are over; nil: any of them may be. It runs
// where entries are applied, so it never waits.
func (s *Service) Served(all []state.Served) {
	h := s.held
	h.mu.Lock()
	defer h.mu.Unlock()
	if all == nil {
		for _, calls := range h.calls {
			tell(calls, nil)
		}
	}
	for _, one := range all {
		tell(h.calls[claimOf{one.Board, one.ID}], one.R)
	}
}

// tell leaves a call alone that was told before and did not ask since: when it asks, it is
// answered what came of the claim.
func tell(calls []*heldCall, r *boardpb.Result) {
	for _, call := range calls {
		select {
		case call.told <- r:
		default:
		}
	}
}

// WaitOf is how long a claim may wait for its keys, or a loop for news.
func WaitOf(c *boardpb.Command) int64 {
	return max(c.GetClaim().GetWaitMs(), c.GetClaimNext().GetWaitMs(), c.GetFileWait().GetWaitMs(), c.GetLockPaths().GetWaitMs())
}

// applyWaiting answers a claim that may wait: what it comes to, or pending when the time of the
// call is up or this node is stopping. The claim then waits on, and the same command sent again,
// to any node, goes on with it.
func (s *Service) applyWaiting(ctx context.Context, actor *boardpb.Actor, c *boardpb.Command) *wirepb.ApplyResponse {
	if refused := s.heldGate.Enter(); refused != nil {
		return s.Applied(refused, nil)
	}
	defer s.heldGate.Leave()
	of := claimOf{c.GetBoard(), state.WaitID(state.Principal(actor), c.GetLoop(), c.GetSeq(), c.GetIdempotencyKey())}
	call := s.held.hold(of)
	defer s.held.release(of, call)
	if deadline, set := ctx.Deadline(); set {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-answerEarly))
		defer cancel()
	}
	for request := c; ; {
		r, leader := s.applyNow(ctx, actor, request)
		if request != c && r.Proposed == boardpb.Proposed_PROPOSED_NO { // the first try has committed, and may be granted
			return s.Applied(refusal.Unknown("the command waited on the board, and this node could not learn what became of it"), leader)
		}
		if r.Outcome != boardpb.Outcome_OUTCOME_PENDING {
			return s.Applied(s.Told(ctx, c, r), leader)
		}
		select {
		case served := <-call.told:
			if served != nil {
				return s.Applied(s.Told(ctx, c, served), nil)
			}
			request = proto.CloneOf(c) // what became of it is remembered under its identity
			request.Actor = nil
		case <-ctx.Done():
			return s.Applied(r, leader)
		case <-s.member.Draining:
			return s.Applied(r, leader)
		}
	}
}
