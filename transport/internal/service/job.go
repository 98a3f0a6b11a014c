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

// askAboutJobEach is how often a waiting call sends its command again to ask about the job. So a node that has lost its cluster
// notices that, and does not keep the call waiting forever.
const askAboutJobEach = 2 * time.Second

// applyJob runs such a command, and keeps the call open until the job has ended. So even a caller that never repeats a command
// gets the result. If the call's time is up first, the answer says that the job has begun. The argument begun is that answer if an
// earlier try has got it, and otherwise nil.
func (s *Service) applyJob(ctx context.Context, actor *boardpb.Actor, c *boardpb.Command, begun *boardpb.Result) *wirepb.ApplyResponse {
	if refused := s.heldGate.Enter(); refused != nil {
		return s.Applied(cmp.Or(begun, refused), nil)
	}
	defer s.heldGate.Leave()
	// The call registers under the command's identity, so that this node tells it when the job ends.
	id := claimOf{state.ClusterBoard, state.WaitID(state.Principal(actor), "", 0, c.IdempotencyKey)}
	call := s.held.hold(id)
	defer s.held.release(id, call)
	for {
		r, leader := s.applyNow(ctx, actor, proto.CloneOf(c))
		switch {
		// The command had no idempotency key, so the state machine has chosen one. Start over, in order to wait under that key.
		case r.RunsAsJob() && c.IdempotencyKey == "":
			c = proto.CloneOf(c)
			c.IdempotencyKey = r.Key
			return s.applyJob(ctx, actor, c, r)
		case r.RunsAsJob():
			begun = r
		// The command needed no job, or this is the result that the board remembers of the finished job.
		case begun == nil || r.Replayed:
			return s.Applied(r, leader)
		case r.Code == boardpb.Code_CODE_UNAVAILABLE: // this try has failed, but the job may still be running
			lost := refusal.Unknown(begun.Message + "; then: " + r.Message)
			lost.Key = begun.Key
			return s.Applied(lost, leader)
		default: // this try was refused, which does not change that the job has begun
			return s.Applied(begun, leader)
		}
		// Near the call's deadline, wait one last time, and answer shortly before it.
		wait, last := askAboutJobEach, false
		if until, set := ctx.Deadline(); set && time.Until(until) < 2*wait {
			wait, last = time.Until(until)-answerEarly, true
		}
		select {
		// This node has applied the job's end, and served is its result. nil means that the result must be asked for again.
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
