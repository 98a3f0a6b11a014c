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

// MaxHeld bounds the calls that this node keeps open for waiting commands, waiting reads and background jobs. While they wait,
// they do not count against the node's limit on calls in flight.
const MaxHeld = 16_384

// answerEarly is how long before its deadline a held call is answered, so that the answer arrives.
const answerEarly = 100 * time.Millisecond

// heldCalls are the calls that this node keeps open while their claims wait on a board. The node learns the outcome of a claim
// by applying the log, whichever node leads (SPEC LS-16).
type heldCalls struct {
	mu    sync.Mutex
	calls map[claimOf][]*heldCall
}

// claimOf is the identity of a claim on a board, as state.WaitID makes it.
type claimOf struct{ board, id string }

// A heldCall gets the result of its claim. Nil means that it must send the command again to learn the result.
type heldCall struct{ told chan *boardpb.Result }

func newHeldCalls() *heldCalls { return &heldCalls{calls: map[claimOf][]*heldCall{}} }

// hold registers a call, until release. Call it before the claim is proposed, so that no result is missed.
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
	h.calls[of] = rest
	if len(rest) == 0 {
		delete(h.calls, of)
	}
}

// Served is called by the state machine with the claims whose wait has ended. nil means that any wait may have ended. It runs on
// the goroutine that applies entries, so it never blocks.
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

// tell gives a result to the calls. It skips a call whose channel is still full, which loses nothing. Either the channel holds
// the claim's result already, or it holds nil, which makes the call send its command again and get the stored result.
func tell(calls []*heldCall, r *boardpb.Result) {
	for _, call := range calls {
		select {
		case call.told <- r:
		default:
		}
	}
}

// WaitOf is how many milliseconds a command may wait on the board: for keys, items, locks or changes of files.
func WaitOf(c *boardpb.Command) int64 {
	return max(c.GetClaim().GetWaitMs(), c.GetClaimNext().GetWaitMs(), c.GetFileWait().GetWaitMs(), c.GetLockPaths().GetWaitMs())
}

// applyWaiting runs a command that may wait, and returns its final result. If the call's time is up or this node stops first,
// the result is pending. The command then goes on waiting on the board, and the caller can send it again, to any node.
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
		isRepeat := request != c
		// The repeat did not reach the log. But the first try has committed and may still be granted, so the caller must not be
		// told that nothing was done.
		if isRepeat && r.Proposed == boardpb.Proposed_PROPOSED_NO {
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
			request = proto.CloneOf(c) // send it again: the board recognizes the repeat, and answers with the stored result
			request.Actor = nil
		case <-ctx.Done():
			return s.Applied(r, leader)
		case <-s.member.Draining:
			return s.Applied(r, leader)
		}
	}
}
