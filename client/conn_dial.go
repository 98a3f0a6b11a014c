package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/connectivity"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/transfer"
)

// This file finds an endpoint with a working connection, bounds how long that may take, and tells Config.OnState of failures and
// recoveries.

// headStart is how long the chosen endpoint connects alone before the others are tried beside it.
const headStart = 250 * time.Millisecond

// slowHandshake is the time to connect from which the cluster counts as far away. It is then faster to let a connected node forward
// a call than to wait for a connection to another node.
const slowHandshake = 20 * time.Millisecond

var errOvertaken = errors.New("did not answer while another endpoint did")

// firstReachable waits at most limit for ep to connect or fail, and returns ep if it does either. If ep stays silent, all endpoints
// connect at once, so that silent ones cannot use up the time of a call one by one. firstReachable then returns the first endpoint
// that is connected, or ep and errConnect if none is.
func (r *router) firstReachable(ctx context.Context, ep *endpoint, limit time.Duration) (*endpoint, error) {
	if ep.connected() {
		return ep, nil
	}
	began := time.Now()
	for until := began.Add(min(limit, connectTimeout)); time.Now().Before(until); {
		step, cancel := context.WithTimeout(ctx, min(headStart, time.Until(until)))
		err := ep.connect(step)
		cancel()
		if time.Since(began) >= slowHandshake {
			r.far.Store(true)
		}
		// errConnect means that ep is still connecting. Any other result, even a failure, is for the caller to handle.
		if !errors.Is(err, errConnect) {
			return ep, nil
		}
		if ctx.Err() != nil {
			return ep, errConnect // the caller left, which says nothing about the node
		}
		others := r.healthyBesides(ep)
		if i := slices.IndexFunc(others, (*endpoint).connected); i >= 0 {
			r.failed(ep, failedSilent, errOvertaken, nil)
			for _, other := range others[:i] {
				r.passOver(other)
			}
			return others[i], nil
		}
		for _, other := range others {
			other.conn.Connect()
		}
	}
	r.failed(ep, failedSilent, errConnect, nil)
	return ep, errConnect
}

// passOver notes why an endpoint that was asked to connect is not used.
func (r *router) passOver(ep *endpoint) {
	switch ep.conn.GetState() {
	case connectivity.Connecting:
		r.failed(ep, failedSilent, errOvertaken, nil)
	case connectivity.TransientFailure:
		r.failed(ep, failedSoon, ep.dialError(), nil)
	}
}

// dialError tells why the last attempt to connect failed.
func (e *endpoint) dialError() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dialed == nil {
		return errors.New("the connection failed")
	}
	return e.dialed
}

// dialErrors tells why each endpoint failed to connect. It returns nil if one has not failed.
func (r *router) dialErrors() (causes []error) {
	r.mu.Lock()
	all := slices.Clone(r.all)
	r.mu.Unlock()
	for _, ep := range all {
		if ep.conn.GetState() != connectivity.TransientFailure {
			return nil
		}
		causes = append(causes, ep.dialError())
	}
	return causes
}

func (r *router) healthyBesides(ep *endpoint) []*endpoint {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	return slices.DeleteFunc(slices.Clone(r.all), func(e *endpoint) bool { return e == ep || !r.mayAsk(e, now) })
}

func (r *router) anyConnected() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.all, (*endpoint).connected)
}

// withCallTimeout applies Config.Timeout to a context that has no deadline.
func (c *Client) withCallTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, own := ctx.Deadline(); own {
		return ctx, func() {}
	}
	return transfer.WithTimeout(ctx, c.cfg.Timeout)
}

// withCallLimits gives an operation outside a session the time that a call has: the deadline of
// ctx, or else Config.Timeout, but only Config.NoLeader if no node can be reached.
func (c *Client) withCallLimits(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, own := ctx.Deadline(); own {
		return ctx, func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	ctx, giveUp := context.WithCancelCause(ctx)
	timer := time.AfterFunc(c.cfg.NoLeader, func() {
		if !c.routes.anyConnected() {
			giveUp(context.DeadlineExceeded)
		}
	})
	return ctx, func() { timer.Stop(); cancel() }
}

// contextError is ctx.Err, except that giving up in withCallLimits counts as a timeout.
func contextError(ctx context.Context) error {
	err := ctx.Err()
	if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

// What Config.OnState last heard about an endpoint.
const (
	reportedUp int32 = iota
	reportedDown
	// reportedSilent is for an endpoint that is connected but does not answer. Its next answer shows that it is back.
	reportedSilent
)

// reserveReport fixes the place of a session's start or end in the order of the calls of Config.OnState, and returns the function
// that makes that call. Call reserveReport before you wake the session's callers, so that neither their next session nor Close is
// reported first. Call the returned function after waking them, because OnState may need a lock that one of them holds.
func (e *endpoint) reserveReport(kind StateKind) func(cause error) {
	if e.c.cfg.OnState == nil || e.c.ctx.Err() != nil {
		return func(error) {}
	}
	delivered := make(chan struct{})
	previous := e.lastReport.Swap(&delivered)
	return func(cause error) {
		defer close(delivered)
		if previous != nil {
			<-*previous
		}
		e.c.cfg.OnState(State{Kind: kind, Endpoint: e.addr, Err: cause})
	}
}

// reportFailure tells Config.OnState of a dead endpoint, once until it works again.
func (e *endpoint) reportFailure(kind failureKind, cause error) {
	next := reportedDown
	if e.connected() {
		if kind != failedSilent {
			return
		}
		next = reportedSilent
	}
	if e.reported.CompareAndSwap(reportedUp, next) {
		e.c.state(StateReconnecting, e.addr, cause)
	}
}

func (e *endpoint) reportAnswer() {
	if e.reported.CompareAndSwap(reportedSilent, reportedUp) {
		e.c.state(StateConnected, e.addr, nil)
	}
}

// connected picks an endpoint and waits until it is connected, going on to other endpoints until ctx ends. The caller must call the
// endpoint's exit method when it has finished with it.
func (c *Client) connected(ctx context.Context, want place) (*endpoint, error) {
	var paused pauses
	for {
		if err := c.mayTry(ctx); err != nil {
			return nil, c.routes.unheard(boardpb.Proposed_PROPOSED_NO, err, "no node could be reached")
		}
		ep, healthy := c.routes.pick(want)
		if !healthy {
			if err := c.rest(ctx, paused.next()); err != nil {
				continue
			}
		}
		ep, err := c.routes.firstReachable(ctx, ep, connectTimeout)
		if err != nil {
			continue
		}
		if ep.enter() != nil {
			continue // another was picked meanwhile
		}
		err = ep.connect(ctx)
		if err == nil {
			return ep, nil
		}
		ep.exit()
		kind := failedSoon
		if errors.Is(err, errConnect) {
			kind = failedSilent
		}
		if ctx.Err() == nil {
			c.routes.failed(ep, kind, err, nil)
		}
	}
}
