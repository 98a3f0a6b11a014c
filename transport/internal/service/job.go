package service

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// Some commands, such as a fork, do work that grows with a board. The state machine runs them over many log entries, and calls
// that a job. It has nothing to do with the jobs of workers.

// askAboutJobEach bounds how long a node that has lost its cluster holds a call.
const askAboutJobEach = 2 * time.Second

// applyJob keeps the call of such a command open until the result is there, so that callers which never repeat a command get it
// too. If the call's time is up first, the answer says that the job has begun. begun is that answer, or nil before the first
// try.
func (s *Service) applyJob(ctx context.Context, actor *boardpb.Actor, c *boardpb.Command, begun *boardpb.Result) *wirepb.ApplyResponse {
	if refused := s.heldGate.Enter(); refused != nil {
		return s.Applied(cmp.Or(begun, refused), nil)
	}
	defer s.heldGate.Leave()
	of := claimOf{state.ClusterBoard, state.WaitID(state.Principal(actor), "", 0, c.IdempotencyKey)}
	call := s.held.hold(of)
	defer s.held.release(of, call)
	for {
		r, leader := s.applyNow(ctx, actor, proto.CloneOf(c))
		switch {
		case r.RunsAsJob() && c.IdempotencyKey == "": // the state machine has chosen one
			c = proto.CloneOf(c)
			c.IdempotencyKey = r.Key
			return s.applyJob(ctx, actor, c, r)
		case r.RunsAsJob():
			begun = r
		case begun == nil || r.Replayed:
			return s.Applied(r, leader)
		case r.Code == boardpb.Code_CODE_UNAVAILABLE: // that this try failed says nothing about the job
			lost := refusal.Unknown(begun.Message + "; then: " + r.Message)
			lost.Key = begun.Key
			return s.Applied(lost, leader)
		default:
			return s.Applied(begun, leader)
		}
		wait, last := askAboutJobEach, false
		if until, set := ctx.Deadline(); set && time.Until(until) < 2*wait {
			wait, last = time.Until(until)-answerEarly, true
		}
		select {
		case served := <-call.told:
			if served != nil {
				return s.Applied(proto.CloneOf(served), nil)
			}
			continue
		case <-time.After(wait):
			if !last {
				continue
			}
		case <-ctx.Done():
		case <-s.member.Draining:
		}
		return s.Applied(begun, leader)
	}
}
