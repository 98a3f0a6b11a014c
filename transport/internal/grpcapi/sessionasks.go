package grpcapi

import (
	"cmp"
	"context"
	"runtime/debug"
	"time"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/network/transfer"
	"raftboard/node"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/service"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

// ask enqueues a command, here or at the leader, if nothing about it can make its caller wait for
// anything but the log; false: it takes a goroutine. What it does and answers is what apply does.
func (c *session) ask(request *wirepb.SessionRequest, now, deadline time.Time) bool {
	s, cmd := c.Service, request.GetApply().GetCommand()
	n := c.Member.Node.Load()
	if cmd == nil || n == nil || s.Hooks.BeforeWrite != nil || s.Hooks.AfterRead != nil || service.HasReport(cmd) ||
		service.WaitOf(cmd) > 0 || cmd.MayRunAsJob() || board.AboutFiles(cmd) {
		return false
	}
	if s.MayDeclare(n, cmd) {
		return false
	}
	here := n.IsLeader()
	leader, term := "", uint64(0)
	if !here {
		if leader, term = n.Leader(); leader == "" || leader == c.Member.Self.Id {
			return false
		}
	}
	if refused := s.Enter(); refused != nil {
		c.refuseAsk(request.Id, cmd, refused)
		return true
	}
	defer func() {
		if p := recover(); p != nil {
			delete(c.asks.out, request.Id)
			s.Leave()
			c.ready = append(c.ready, c.refusal(request, s.Panicked(p, debug.Stack())))
		}
	}()
	refused := service.CheckFromClient(cmd)
	if refused == nil {
		cmd.Actor = c.actor
		if c.knowsAttachments && s.MayClaimAttachments(cmd) {
			cmd.TakesAttachments = true
		}
		if !here { // where it is proposed it is checked as well
			refused = fsm.Check(cmd)
		}
	}
	a := &ask{id: request.Id, command: cmd, began: now, deadline: deadline}
	switch {
	case refused != nil:
		s.Leave()
		c.refuseAsk(request.Id, cmd, refused)
	case here:
		c.asks.begin(n, a)
	default:
		c.Metrics.Forwarded()
		c.asks.forward(c.Forward, leader, term, a)
	}
	return true
}

func (c *session) refuseAsk(id uint64, cmd *boardpb.Command, r *boardpb.Result) {
	c.Metrics.Wrote(metrics.Session, cmd, r, 0)
	c.ready = append(c.ready, answerApplied(id, c.Service.Applied(r, nil)))
}

// askGet lets a read of one key wait for the same fence as others of this stream; false: it takes
// a goroutine. What it answers is what read does.
func (c *session) askGet(request *wirepb.SessionRequest, now, deadline time.Time) bool {
	s, read := c.Service, request.GetRead()
	if read.GetGet() == nil || read.Consistency > wirepb.Consistency_CONSISTENCY_LINEARIZABLE || s.Hooks.AfterRead != nil ||
		c.Member.Node.Load() == nil || c.Member.Node.Load().Outage() != nil { // a read that times out here would not hear the cause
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
	a := &ask{asks: c.asks, id: request.Id, query: read, began: now, deadline: deadline}
	c.asks.out[a.id] = a
	c.asks.expect(deadline)
	c.gets = append(c.gets, a)
	return true
}

// readGets has the reads that wait answered behind one fence. The node lets fences share their rounds.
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
		c.asks.show(all, func(a *ask) (answer *wirepb.ReadResponse) {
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

// readAsked is the answer to a read that waited.
func (c *session) readAsked(a *ask) *wirepb.SessionResponse {
	answer := a.shown
	if answer == nil {
		r := refusal.ResultOf(a.err)
		r.Proposed = boardpb.Proposed_PROPOSED_NO
		answer = c.Service.FailedRead(r)
	}
	return &wirepb.SessionResponse{Id: a.id, Answer: &wirepb.SessionResponse_Read{Read: answer}}
}

// settle makes answers of what came of asks. What was not done goes on with a goroutine, while
// there is time: it waits for the next leader.
func (c *session) settle(ctx context.Context) {
	done := c.asks.taken()
	if len(done) == 0 {
		return
	}
	s, known, now := c.Service, c.Member.Leader(), time.Now()
	for _, a := range done {
		leader, took := cmp.Or(a.leader, known), now.Sub(a.began)
		if a.query != nil {
			s.Leave()
			answer := c.readAsked(a)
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
		again := refusal.WasNotDone(r) && !a.left
		readsBoard := r.File != nil || query.NeedsMarks(r) || service.MayWarnOfWrite(a.command, r)
		if again || readsBoard {
			c.goOn(ctx, a, r, a.leader)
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

// goOn finishes an ask as apply does, with a goroutine that may wait.
func (c *session) goOn(ctx context.Context, a *ask, r *boardpb.Result, leader *wirepb.Leader) {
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

// leaveAsks gives up what is out when the stream ends. Nobody hears what comes of it.
func (c *session) leaveAsks() {
	c.asks.end()
	for range c.asks.out {
		c.Service.Leave()
	}
}

// nextLook returns when to see whether the session's calls wait for a slow link between the nodes, or nil if none can.
func (c *session) nextLook() <-chan time.Time {
	if c.inFlight() == len(c.waiting) {
		return nil
	}
	return time.After(transfer.Step)
}

// waitForLink gives commands more time while that link makes progress, and asks the client to do the same.
func (c *session) waitForLink() {
	if !c.Forward.Transferring() && !service.Replicating(c.Member.Node.Load()) {
		return
	}
	c.asks.extend()
	if c.packs {
		c.ready = append(c.ready, &wirepb.SessionResponse{Forwarding: true})
	}
}
