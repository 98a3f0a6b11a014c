package client

import (
	"context"
	"errors"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// lateAnswers lets a renewal use the answer to a try that the call has already given up on. Such a try stays open
// in the background, and passes its answer to accept.
type lateAnswers struct {
	within time.Duration // how long each try stays open
	accept func(answer)
	open   concurrent.Set // the routes on which a try is open
}

// route is one of the two connections to a node: the ordinary one, or the express one that bypasses large values.
type route struct {
	to      *endpoint
	express bool
}

var errAnsweredLate = errors.New("an earlier try was answered")

// renew sends a keepalive or a heartbeat, and passes every answer to accept. Tries are short, so that a dead node costs little of a
// lease's time. But a slow node does renew the lease, so a late answer is still accepted, even after renew has returned. The
// parameter useful says how late it may be. Such a renewal counts from the time when its try was sent.
//
// The command has no idempotency key or sequence number. It can run twice without harm, and it must not wait behind
// the other commands of its loop.
func (b *Board) renew(ctx context.Context, cmd *boardpb.Command, useful time.Duration, accept func(answer) error) error {
	b.address(ctx, cmd)
	seen, err := b.beginCall()
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	take := func(ans answer) error {
		if err := b.checkResult(seen, cmd, ans.result); err != nil {
			return err
		}
		b.observe(cmd, ans.result)
		return accept(ans)
	}
	late := &lateAnswers{within: useful, accept: func(ans answer) {
		if take(ans) == nil {
			stop(errAnsweredLate)
		}
	}}
	ans, err := b.c.call(ctx, request{apply: &wirepb.ApplyRequest{Command: cmd}, repeat: true, late: late})
	switch {
	case err == nil:
		return take(ans)
	case errors.Is(context.Cause(ctx), errAnsweredLate):
		return nil
	}
	return err
}

// tryAndListen is try for a request that accepts late answers.
func (e *endpoint) tryAndListen(ctx context.Context, d time.Duration, req request) (answer, verdict, error) {
	type outcome struct {
		ans answer
		v   verdict
		err error
	}
	inTime, movedOn := make(chan outcome), make(chan struct{})
	defer close(movedOn)
	via := route{to: e, express: e.expressFor(req) != nil}
	const requestBytes = 0 // the size of a renewal is not counted
	link := e.meter.Begin(requestBytes)
	defer link.End()
	listen := func() {
		// The context ends before the try does, so that the node's silence is not recorded as a second failure.
		open := d + req.late.within
		ctx, cancel := context.WithTimeout(e.c.ctx, open)
		defer cancel()
		ans, v, err := e.try(ctx, open+shortestTry, req)
		req.late.open.Delete(via)
		select {
		case inTime <- outcome{ans, v, err}:
		case <-movedOn:
			if v == answered {
				req.late.accept(ans)
			}
		}
	}
	// Start a try only if none is open on this route. A second copy would only queue behind the first, and make a slow link slower.
	if req.late.open.Add(via) && !e.c.start(listen) {
		return answer{}, notDone, ErrClosed
	}
	select {
	case o := <-inTime:
		return o.ans, o.v, o.err
	case <-ctx.Done():
		return answer{}, unknown, ctx.Err()
	case <-time.After(d):
		heard := min(e.meter.Quiet(), e.express.meter.Quiet()) < d
		// Blame the node only if it is silent or no data moves. Otherwise the link is slow, and another node would be no faster.
		if !heard || !link.Progressing(d, heard) {
			e.c.routes.failed(e, failedSilent, errSilent, nil)
		}
		return answer{}, unknown, errTryOver
	}
}

// renewAll sends one keepalive for the loops in part. In parallel, it sends a heartbeat for each lease that the keepalive does not
// cover. It returns false if the keepalive failed, or if a heartbeat found the cluster unavailable.
func (b *Board) renewAll(ctx context.Context, part []renewal, useful time.Duration) bool {
	results := make(chan error)
	heartbeats := 0
	for _, r := range part {
		for _, lease := range r.loop.Leases() {
			if lease.needsHeartbeat(r.floor) {
				heartbeats++
				go func() { results <- lease.renewAlone(ctx) }()
			}
		}
	}
	err := b.renew(ctx, keepaliveOf(part), useful, func(ans answer) error { return keptAlive(part, ans) })
	for _, r := range part {
		r.loop.notRenewed(err)
	}
	ok := err == nil
	for range heartbeats {
		if errors.Is(<-results, ErrUnavailable) {
			ok = false
		}
	}
	return ok
}

// needsHeartbeat tells whether a lease needs a renewal of its own now. It does if it may have ended unnoticed. It also does if the
// keepalive does not cover it and a sixth of its duration has passed. A keepalive covers only the leases that were granted to
// commands whose sequence number is below floor, and none that was claimed again after being let go.
func (l *Lease) needsHeartbeat(floor uint64) bool {
	return !l.coveredBy(floor) && time.Until(l.Deadline()) <= l.Duration()*5/6
}

func (l *Lease) renewAlone(ctx context.Context) error {
	op := &boardpb.Heartbeat{Key: l.id.key, Generation: l.id.generation}
	cmd := &boardpb.Command{Loop: l.loop.id, Op: &boardpb.Command_Heartbeat{Heartbeat: op}}
	return l.loop.b.renew(ctx, cmd, l.Duration(), func(ans answer) error {
		l.loop.check(ans.result)
		_, err := l.written(ans)
		return err
	})
}
