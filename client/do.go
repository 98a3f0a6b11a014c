package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/partway"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/planted"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// firstTry bounds the first try of a call; each further try may take twice as long, so
// that a slow cluster is not asked for ever at a pace it cannot keep. A try lasts longer while its
// connection makes progress.
const firstTry = 2 * time.Second

// shortestTry is what even a nearly spent call gives a node to answer.
const shortestTry = 50 * time.Millisecond

// wayBack is how long a far node's answer may arrive after its try. To miss it would turn "not done" into "unknown".
const wayBack = 400 * time.Millisecond

// request is one call as do.go sees it: what to send, and what may be done with it.
type request struct {
	apply   *wirepb.ApplyRequest
	read    *wirepb.ReadRequest
	encoded []byte // either one as a field of a SessionRequest
	// repeat: safe to send again after its answer was lost, because it carries an
	// identity, or changes nothing, or changes nothing twice.
	repeat     bool
	held       bool // the server may take as long as the try lasts
	omitValues bool // of grants
	want       place
	grace      time.Duration // how long the answer may arrive after the time of the try
	late       *lateAnswers  // nil: an answer that comes after its try is dropped
}

// answer is what came back. sentAt is the moment before the try that was answered was
// written: nothing in the answer is older than that.
type answer struct {
	result *boardpb.Result
	read   *wirepb.ReadResponse
	sentAt time.Time
	wait   time.Duration // before the next try, when the node asked for it
	from   string        // the address that was asked
	led    bool          // the node named a leader
	leases []*Lease      // made of what the result grants; loop.go fills it in

	excused       time.Duration // for how long the try outlasted its time, because its connection made progress
	electionDelay time.Duration // how much longer an election takes because the voters are far apart
	uncertain     bool          // an earlier try may have been done
}

// verdict is what one try came to.
type verdict int

const (
	answered    verdict = iota
	notDone             // never proposed: any node may be asked again
	unknown             // perhaps done: only the same identity may be sent again
	refusedAll          // the session itself was refused: no try will do better
	tooMany             // admission: the node has too much in flight
	readTooLate         // the node could not show the revision in time; another may
)

// do is the road of every command: a Result, or an *Error. Not done goes to another
// node; unknown goes out again under the same identity; without an identity an unknown
// outcome is returned at once. The command must not be changed afterwards.
func (c *Client) do(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	fitReasons(cmd)
	identity := cmd.IdempotencyKey != "" || (cmd.Loop != "" && cmd.Seq != 0)
	trace, endSpan := c.traceFor(ctx, cmd)
	ans, err := c.callPastJob(ctx, request{apply: &wirepb.ApplyRequest{Command: cmd, Trace: trace}, repeat: identity || harmless(cmd),
		held: waitOf(cmd) > 0, omitValues: ctx.Value(omitValuesKey) == cmd})
	endSpan(err)
	if ans.result.GetOutcome() == boardpb.Outcome_OUTCOME_OK || errors.Is(err, ErrUnknown) {
		partway.Note(ctx, cmd)
	}
	return ans, err
}

// harmless commands may be repeated without an identity: doing them twice is doing them
// once. A loop is opened under its nonce, a keepalive only moves deadlines forward, and the
// parts of a restore and the bytes of a report are numbered.
func harmless(cmd *boardpb.Command) bool {
	switch cmd.Op.(type) {
	case *boardpb.Command_LoopOpen, *boardpb.Command_LoopKeepalive, *boardpb.Command_RestorePart, *boardpb.Command_ForgetLanes, *boardpb.Command_Report:
		return true
	}
	return false
}

// call makes tries until one gives an answer, the context ends, or nobody leads.
func (c *Client) call(ctx context.Context, req request) (answer, error) {
	if c.node != nil {
		return c.callInProcess(ctx, req)
	}
	if err := req.encode(); err != nil {
		return answer{}, err
	}
	start := time.Now()
	until, own := ctx.Deadline()
	if !own {
		until = start.Add(c.cfg.Timeout)
	}
	proposed := boardpb.Proposed_PROPOSED_NO
	var last answer
	var lost string             // what became of the last try that may have been done
	var elected <-chan struct{} // closed if a leader was elected since the last try began
	wait := leaderWait{usual: c.cfg.NoLeader, limit: c.cfg.NoLeader, start: start}
	var paused pauses
	for n := 0; ; n++ {
		if n == 1 && !own { // the first try has less time than the call and needs no timer for it
			var cancel context.CancelFunc
			ctx, cancel = transfer.WithTimeout(ctx, time.Until(until))
			defer cancel()
		}
		if err := c.mayTry(ctx); err != nil {
			return c.givenUp(last, proposed, lost, err)
		}
		ep, healthy, next := c.routes.pickUntilElection(req.want)
		if n > 0 && (!healthy || last.wait > 0) {
			pause := max(last.wait, paused.next())
			if !own {
				pause = wait.fitPause(pause)
			}
			if err := c.restUntil(ctx, pause, elected); err != nil {
				return c.givenUp(last, proposed, lost, err)
			}
			ep, _, next = c.routes.pickUntilElection(req.want)
		}
		if n > 0 && req.want == atLeader && concurrent.Closed(elected) {
			ep, _, next = c.routes.pickUntilElection(atSuccessor)
		}
		elected = next
		d := tryTime(until, n)
		if isLongRead(req.read) {
			d = max(time.Until(until), shortestTry)
		} else if req.held {
			d = heldTime(until)
		}
		if !own && n > 0 {
			d, req.grace = wait.fitTry(d, req, until)
		}
		ans, v, err := c.tryReachable(ctx, ep, d, req)
		c.lanes.record(req.apply.GetCommand(), ans.result, v == unknown)
		if v == answered && proposed == boardpb.Proposed_PROPOSED_UNKNOWN && hidesEarlierTries(req.apply.GetCommand(), ans.result) {
			return answer{}, unanswered(proposed, err, "an answer was lost, and then: %s", ans.result.Message)
		}
		if v == refusedAll && proposed == boardpb.Proposed_PROPOSED_UNKNOWN { // that says nothing about the earlier tries
			return answer{}, unanswered(proposed, err, "an answer was lost, and then: %v", err)
		}
		if v == answered || v == refusedAll {
			ans.uncertain = proposed == boardpb.Proposed_PROPOSED_UNKNOWN
			return ans, err
		}
		last = ans
		wait.note(ans, v, concurrent.Closed(elected))
		if moved, bounded := ctx.Deadline(); bounded {
			until = moved
		} else {
			until = until.Add(ans.excused)
		}
		if v == unknown && req.read == nil {
			lost = ans.from + ": " + cmp.Or(ans.result.GetMessage(), fmt.Sprint(err))
			if !planted.Bug("M13") { // the bug: what nobody knows is reported as not done
				proposed = boardpb.Proposed_PROPOSED_UNKNOWN
			}
			if planted.Bug("M14") { // the bug: the next try has no identity
				req.apply = &wirepb.ApplyRequest{Command: proto.CloneOf(req.apply.Command)}
				req.apply.Command.Seq, req.apply.Command.IdempotencyKey = 0, ""
				_ = req.encode()
			}
			if !req.repeat {
				return answer{}, unanswered(proposed, err, "the answer of %s was lost: %v", ans.from, err)
			}
		}
		if !own && wait.over() {
			return c.givenUp(last, proposed, lost, nil)
		}
	}
}

// hidesEarlierTries tells a refusal that leaves open whether an earlier try of the command ran.
func hidesEarlierTries(cmd *boardpb.Command, res *boardpb.Result) bool {
	return res.GetCode() == boardpb.Code_CODE_UNAUTHENTICATED || loopForgotten(cmd.GetLoop(), res)
}

// loopForgotten tells that the board does not know a loop, nor the answers that it had for it.
func loopForgotten(loop string, res *boardpb.Result) bool {
	return res.GetCode() == boardpb.Code_CODE_NOT_FOUND && loop != "" && res.Loop == loop
}

func (c *Client) mayTry(ctx context.Context) error {
	if c.ctx.Err() != nil {
		return ErrClosed
	}
	return contextError(ctx)
}

// givenUp is the error of a call whose tries all failed. What a node said of itself (too
// many requests, a revision it has not reached) is passed on; else each endpoint's last
// cause is named. Once a try may have been done, the whole call is unknown. It then tells of
// that try, because what the later ones were answered says that nothing was done.
func (c *Client) givenUp(last answer, proposed boardpb.Proposed, lost string, cause error) (answer, error) {
	if proposed == boardpb.Proposed_PROPOSED_UNKNOWN {
		return answer{}, unanswered(proposed, cause, "no node gave an answer, so the outcome is unknown: %s", lost)
	}
	if res := last.result; res != nil && res.Code != boardpb.Code_CODE_UNAVAILABLE {
		return answer{}, &Error{Result: res, cause: cause}
	}
	return answer{}, c.routes.unheard(proposed, cause, "no node gave an answer")
}

// rest waits, unless the context or the client ends first.
func (c *Client) rest(ctx context.Context, d time.Duration) error { return c.restUntil(ctx, d, nil) }

// restUntil is a rest that ends early when woken is closed.
func (c *Client) restUntil(ctx context.Context, d time.Duration, woken <-chan struct{}) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-woken:
		return nil
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-c.ctx.Done():
		return ErrClosed
	}
}

// tryTime gives the n-th try its time: always less than what is left, so that a node
// which never answers leaves time for the others.
func tryTime(deadline time.Time, n int) time.Duration {
	return max(min(firstTry<<min(n, 8), time.Until(deadline)/2), shortestTry)
}

// heldTime is the time of a try that the server may hold.
func heldTime(deadline time.Time) time.Duration {
	return max(min(heldTry, time.Until(deadline)), shortestTry)
}

// tryReachable makes one try within d: at ep, or at another endpoint if ep does not connect.
func (c *Client) tryReachable(ctx context.Context, ep *endpoint, d time.Duration, req request) (ans answer, v verdict, err error) {
	began := time.Now()
	if ep, err = c.routes.firstReachable(ctx, ep, d); err != nil {
		return answer{}, notDone, err
	}
	if !req.held && c.routes.far.Load() {
		req.grace = max(req.grace, min(d/5, wayBack))
	}
	d = max(d-time.Since(began), shortestTry)
	if req.late != nil && !ep.proxied.Load() { // behind a proxy, a second copy can reach another node
		ans, v, err = ep.tryAndListen(ctx, d, req)
	} else {
		ans, v, err = ep.try(ctx, d, req)
	}
	ans.from = ep.addr
	return ans, v, err
}

// try asks this endpoint once, within d.
func (e *endpoint) try(ctx context.Context, d time.Duration, req request) (ans answer, _ verdict, err error) {
	began := time.Now()
	s := e.expressFor(req)
	if s == nil {
		s, err = e.session(ctx, d)
	}
	if err != nil {
		switch {
		case ctx.Err() != nil: // the caller left: no blame on the node
		case errors.Is(err, errConnect):
			e.c.routes.failed(e, failedSilent, err, nil)
		default:
			e.c.routes.failed(e, failedSoon, err, nil)
		}
		return answer{}, notDone, err
	}
	limit := tryLimit{Call: s.meter.Begin(len(req.encoded)), timeout: d + req.grace - time.Since(began)}
	defer func() { limit.End(); ans.excused = limit.excused }()
	resp, at, sent, err := s.call(ctx, &limit, req.onSession(d), req.held, req.repeat)
	if err == nil {
		ans, v := e.judge(req, resp)
		if ans.result.GetCode() == boardpb.Code_CODE_UNAUTHENTICATED && e.c.tokens().replaced(s.token, &Error{Result: ans.result}) {
			e.drop(s) // the next call must not wait until the claims that wait on s are over
			s.finish(errTokenReplaced)
			return ans, notDone, errTokenReplaced
		}
		ans.sentAt = at
		if v == unknown {
			return ans, v, errors.New("the node does not know whether it was done")
		}
		return ans, v, nil
	}
	if refused := s.refused(err); refused != nil {
		if e.c.tokens().replaced(s.token, refused) {
			return answer{}, notDone, errTokenReplaced
		}
		return answer{}, refusedAll, refused
	}
	if refused, is := errors.AsType[*Error](err); is && (refused.Result.Field == boardpb.FieldMajority || refused.Result.Field == boardpb.FieldReplay) {
		// The node could not check the session's credential, so it has read none of its calls.
		leader := leaderIn(refused.cause)
		e.c.routes.failed(e, failedBusy, errors.New(refused.Result.Message), leader)
		return answer{result: refused.Result, led: leader != nil, wait: e.pause(refused.Result, leader)}, notDone, err
	}
	switch {
	case ctx.Err() != nil, errors.Is(err, errSucceeded): // the router knows of the latter
	case errors.Is(err, errTryOver) && sent && e.abandonSilent(s):
		e.c.routes.failed(e, failedSoon, errSilent, nil) // the proxy itself is well
	case errors.Is(err, errTryOver) && sent:
		e.c.routes.failed(e, failedSilent, errSilent, nil)
	default:
		e.c.routes.failed(e, failedSoon, err, nil)
	}
	if sent {
		return answer{}, unknown, err
	}
	return answer{}, notDone, err
}

// tryLimit decides when a try on a session is over.
type tryLimit struct {
	transfer.Call
	timeout, excused time.Duration
}

// extend sets the try's timer again if the link to the node, or one between the nodes, is making progress.
func (l *tryLimit) extend(ctx context.Context, s *session, timer *time.Timer) bool {
	s.mu.Lock()
	forwarding := time.Since(s.forwardingAt) < firstTry
	s.mu.Unlock()
	if !forwarding && !l.Progressing(l.timeout, s.ep.alive()) {
		return false
	}
	l.excused += transfer.Step
	transfer.Excuse(ctx)
	timer.Reset(transfer.Step)
	return true
}

var errSilent = errors.New("took the call and did not answer in time")

// onSession makes the message of one try. The server gets a little less time than the
// try has, so that its own word (queued: not done; proposed: unknown) arrives in time.
func (r request) onSession(d time.Duration) *wirepb.SessionRequest {
	msg := &wirepb.SessionRequest{TimeoutMs: max(d*9/10, time.Millisecond).Milliseconds(), OmitValues: r.omitValues}
	msg.ProtoReflect().SetUnknown(r.encoded) // protobuf sends these bytes as they are
	return msg
}

// judge reads an answer: a Result for the caller, or a node's reason to try again.
func (e *endpoint) judge(req request, resp *wirepb.SessionResponse) (answer, verdict) {
	var ans answer
	var leader *wirepb.Leader
	var node string
	if req.read != nil {
		ans.read = resp.GetRead()
		ans.result = ans.read.GetFailure()
		leader, node = ans.read.GetLeader(), ans.read.GetNodeId()
	} else {
		ans.result = resp.GetApplied().GetResult()
		leader, node = resp.GetApplied().GetLeader(), resp.GetApplied().GetNodeId()
	}
	ans.led = leader != nil
	ans.electionDelay = time.Duration(max(ans.read.GetElectionDelayMs(), resp.GetApplied().GetElectionDelayMs())) * time.Millisecond
	res := ans.result
	switch {
	case res == nil && ans.read == nil:
		ans.result = &boardpb.Result{Code: boardpb.Code_CODE_INTERNAL, Message: "the node's answer does not fit the call"}
		ans.read = &wirepb.ReadResponse{Failure: ans.result}
		return ans, answered
	case req.outwaitsJob(res):
	case res.GetCode() == boardpb.Code_CODE_UNAVAILABLE:
		e.c.routes.failed(e, failedBusy, errors.New(res.Message), leader)
		ans.wait = e.pause(res, leader)
		if res.Proposed == boardpb.Proposed_PROPOSED_UNKNOWN && req.read == nil {
			return ans, unknown
		}
		return ans, notDone
	case res.GetCode() == boardpb.Code_CODE_LIMIT_REQUESTS:
		e.c.routes.answered(e, node, leader)
		ans.wait = max(time.Duration(res.RetryAfterMs)*time.Millisecond, 50*time.Millisecond)
		return ans, tooMany
	case res.GetCode() == boardpb.Code_CODE_READ_TIMEOUT:
		e.c.routes.failed(e, failedBusy, errors.New(res.Message), leader)
		return ans, readTooLate
	}
	e.c.routes.answered(e, node, leader)
	return ans, answered
}

// pause is how long a node asked to wait; none when it named a leader to go to instead.
func (e *endpoint) pause(res *boardpb.Result, leader *wirepb.Leader) time.Duration {
	if leader.GetGrpcAddr() != "" && leader.GetGrpcAddr() != e.addr {
		return 0
	}
	return min(time.Duration(res.RetryAfterMs)*time.Millisecond, time.Second)
}

// refused says that the node refused the session itself before it answered anything: for
// who the client says it is, no other node will say differently.
func (s *session) refused(err error) *Error {
	var e *Error
	if !errors.As(err, &e) {
		return nil
	}
	s.mu.Lock()
	heard := s.heard
	s.mu.Unlock()
	if heard {
		return nil
	}
	switch e.Result.Code {
	case boardpb.Code_CODE_UNAUTHENTICATED, boardpb.Code_CODE_FORBIDDEN, boardpb.Code_CODE_BAD_REQUEST:
		return e
	}
	return nil
}
