package grpcapi

import (
	"cmp"
	"context"
	"runtime/debug"
	"time"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/service"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// This file is a session's fast path. It runs ordinary commands and reads of one key as asyncCalls, without a goroutine each.
// They must get the same answers as from Service.Apply and Service.Read.

// startCommand queues a command at this node, or forwards it to the leader. It returns false if the command may wait for
// anything but the log, and so needs a goroutine.
func (c *session) startCommand(request *wirepb.SessionRequest, now, deadline time.Time) (started bool) {
	s, cmd := c.Service, request.GetApply().GetCommand()
	n := c.Member.Node.Load()
	hasHooks := s.Hooks.BeforeWrite != nil || s.Hooks.AfterRead != nil
	if cmd == nil || n == nil || hasHooks {
		return false
	}
	// The node may hold a command that asks to wait, or whose work grows with the board and so may run as a long operation.
	mayBeHeld := service.WaitOf(cmd) > 0 || cmd.MayRunAsJob()
	if mayBeHeld || service.HasReport(cmd) || board.AboutFiles(cmd) {
		return false
	}
	if s.MayDeclare(n, cmd) || cmd.GetBoardCreate() != nil { // Service.Apply adjusts their namespaces
		return false
	}
	isLeader := n.IsLeader()
	leader, term := "", uint64(0)
	if !isLeader {
		if leader, term = n.Leader(); leader == "" || leader == c.Member.Self.Id {
			return false
		}
	}
	// Enter counts the command among the node's calls in flight. Leave must follow when it has its answer.
	if refused := s.Enter(); refused != nil {
		c.refuseCommand(request.Id, cmd, refused)
		return true
	}
	defer func() {
		if p := recover(); p != nil {
			delete(c.async.pending, request.Id)
			s.Leave()
			c.ready = append(c.ready, c.refusal(request, s.Panicked(p, debug.Stack())))
			started = true // the caller has its answer, so no goroutine may run the command again
		}
	}()
	refused := cmp.Or(s.AdoptTrace(request.GetApply()), service.CheckFromClient(cmd))
	if refused == nil {
		cmd.Actor = c.actor
		if c.knowsAttachments && service.MayClaim(cmd) {
			cmd.TakesAttachments = true
		}
		if !isLeader { // on the leader, Enqueue makes this check
			refused = fsm.Check(cmd)
		}
	}
	a := &asyncCall{id: request.Id, command: cmd, began: now, deadline: deadline}
	switch {
	case refused != nil:
		s.Leave()
		c.refuseCommand(request.Id, cmd, refused)
	case isLeader:
		c.async.begin(n, a)
	default:
		c.Metrics.Forwarded()
		c.async.forward(c.Forward, leader, term, a)
	}
	return true
}

func (c *session) refuseCommand(id uint64, cmd *boardpb.Command, r *boardpb.Result) {
	c.Metrics.Wrote(metrics.Session, cmd, r, 0)
	c.ready = append(c.ready, answerApplied(id, c.Service.Applied(r, nil)))
}

// startGet queues a linearizable read of one key for readGets. It returns false for any other request, which needs a goroutine.
func (c *session) startGet(request *wirepb.SessionRequest, now, deadline time.Time) bool {
	s, read := c.Service, request.GetRead()
	// The only value below LINEARIZABLE is UNSPECIFIED, which means the same.
	isLinearizableGet := read.GetGet() != nil && read.Consistency <= wirepb.Consistency_CONSISTENCY_LINEARIZABLE
	if !isLinearizableGet || s.Hooks.AfterRead != nil {
		return false
	}
	// In an outage, use the slow path. A read that timed out on the fast path would not tell its caller the cause.
	if c.Member.Node.Load() == nil || c.Member.Node.Load().Outage() != nil {
		return false
	}
	refused := s.Enter()
	if refused == nil {
		if _, refused = query.CheckRead(read); refused != nil {
			s.Leave()
		}
	}
	if refused != nil {
		c.Metrics.Read(metrics.Session, read, refused, 0)
		c.ready = append(c.ready, c.refusal(request, refused))
		return true
	}
	a := &asyncCall{async: c.async, id: request.Id, query: read, began: now, deadline: deadline}
	c.async.pending[a.id] = a
	c.async.expireBy(deadline)
	c.gets = append(c.gets, a)
	return true
}

// readGets answers the queued reads from one View, so that the leader confirms it only once for all of them.
func (c *session) readGets(ctx context.Context) {
	if len(c.gets) == 0 {
		return
	}
	all := c.gets
	c.gets = nil
	c.running.Go(func() {
		s := c.Service
		view, refused := s.View(ctx, c.Member.Node.Load(), node.Consistency{Kind: node.Linearizable})
		leader := c.Member.Leader()
		c.async.answerReads(all, func(a *asyncCall) (answer *wirepb.ReadResponse) {
			defer func() {
				if p := recover(); p != nil {
					answer = s.FailedRead(s.Panicked(p, debug.Stack()))
				}
			}()
			if refused != nil {
				return s.FailedRead(refused)
			}
			return s.ReadView(ctx, view, leader, c.actor, a.query)
		})
	})
}

// answerOfGet is the answer to a read that was queued.
func (c *session) answerOfGet(a *asyncCall) *wirepb.SessionResponse {
	answer := a.readAnswer
	if answer == nil {
		r := refusal.ResultOf(a.err)
		r.Proposed = boardpb.Proposed_PROPOSED_NO
		answer = c.Service.FailedRead(r)
	}
	return &wirepb.SessionResponse{Id: a.id, Answer: &wirepb.SessionResponse_Read{Read: answer}}
}

// collectAnswers turns the finished asyncCalls into answers. A command that was certainly not done gets a goroutine, which waits
// for the next leader while there is time.
func (c *session) collectAnswers(ctx context.Context) {
	done := c.async.takeAnswered()
	if len(done) == 0 {
		return
	}
	s := c.Service
	knownLeader := c.Member.Leader()
	now := time.Now()
	for _, a := range done {
		leader := cmp.Or(a.leader, knownLeader)
		took := now.Sub(a.began)
		if a.query != nil {
			s.Leave()
			answer := c.answerOfGet(a)
			c.Metrics.Read(metrics.Session, a.query, answer.GetRead().Failure, took)
			c.ready = append(c.ready, answer)
			continue
		}
		if a.committed() {
			c.Metrics.Committed(took)
		}
		r := a.result
		if a.err != nil {
			r = refusal.ResultOf(a.err)
		}
		mayTryAgain := refusal.WasNotDone(r) && !a.abandoned
		// Some answers must be completed from the board's state. That may mean waiting for a View, which the main loop must not
		// do.
		readsBoard := r.File != nil || query.NeedsMarks(r) || s.MayWarnOfWrite(a.command, r)
		if mayTryAgain || readsBoard {
			c.finishInGoroutine(ctx, a, r, a.leader)
			continue
		}
		s.Leave()
		answer := &wirepb.ApplyResponse{Result: limits.FitResultOf(a.command, r), Leader: leader, NodeId: c.Member.Self.Id}
		if r.Code == boardpb.Code_CODE_UNAVAILABLE { // the caller must learn whether another try is worth it
			answer = s.Applied(r, a.leader)
		}
		answer.Result = s.WithRoomAdvice(a.command.Actor, a.command, answer.Result)
		s.ReadResult(ctx, a.command, answer.Result)
		c.Metrics.Wrote(metrics.Session, a.command, answer.Result, took)
		c.ready = append(c.ready, answerApplied(a.id, answer))
	}
}

// finishInGoroutine takes a command off the fast path, and finishes it as Service.Apply would.
func (c *session) finishInGoroutine(ctx context.Context, a *asyncCall, r *boardpb.Result, leader *wirepb.Leader) {
	s := c.Service
	call, cancel := transfer.WithTimeout(ctx, time.Until(a.deadline))
	c.calls[a.id] = cancel
	c.running.Go(func() {
		var answer *wirepb.SessionResponse
		func() {
			defer c.recovered(&wirepb.SessionRequest{Id: a.id}, &answer)
			defer s.Leave()
			r, leader := s.ProposeAgain(call, a.command, r, leader)
			applied := s.Applied(s.Told(call, a.command, r), leader)
			applied.Result = s.WithRoomAdvice(a.command.Actor, a.command, applied.Result)
			s.ReadResult(call, a.command, applied.Result)
			c.Metrics.Wrote(metrics.Session, a.command, applied.Result, time.Since(a.began))
			answer = answerApplied(a.id, applied)
		}()
		c.handOver(ctx, answer)
	})
}

// abandonAsync gives up the pending calls when the stream ends. Their answers go to nobody.
func (c *session) abandonAsync() {
	c.async.end()
	for range c.async.pending {
		c.Service.Leave()
	}
}

// nextLinkCheck returns a channel that says when to call waitForLink. It is nil if no call could be waiting for a slow link
// between the nodes.
func (c *session) nextLinkCheck() <-chan time.Time {
	// c.waiting has the calls that the node holds until something happens. They do not wait for a link.
	if c.inFlight() == len(c.waiting) {
		return nil
	}
	return time.After(transfer.Step)
}

// waitForLink gives commands more time while a slow link between the nodes makes progress, and asks the client to do the same.
func (c *session) waitForLink() {
	if !c.Forward.Transferring() && !service.Replicating(c.Member.Node.Load()) {
		return
	}
	c.async.extend()
	if c.packs { // only a client that takes several answers in one message gets this notice
		c.ready = append(c.ready, &wirepb.SessionResponse{Forwarding: true})
	}
}
