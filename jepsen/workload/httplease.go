package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

var errOwnClock = errors.New("no renewal was acknowledged in time")

// httpLease implements heldLease over the HTTP routes, which name a lease by the handle in its grant. Like the Go
// client, it counts the lease as lost if no renewal is acknowledged before the deadline on its own clock.
type httpLease struct {
	caller *httpCaller
	grant  httpAnswer
	letGo  context.CancelFunc // ends the heartbeats and ctx
	ctx    context.Context
	lose   context.CancelCauseFunc

	mu       sync.Mutex
	deadline time.Time
	expiry   *time.Timer
}

// claim asks for the key or the next item that body names. A loop is the session that holds the lease. If loop is "",
// the node opens one, and heartbeats renew the lease until work ends. Otherwise the caller has to renew the lease.
func (h *httpCaller) claim(work context.Context, loop string, body members, opts client.ClaimOptions) (heldLease, *boardpb.Result, error) {
	ctx, cancel := context.WithTimeout(work, opts.Timeout)
	defer cancel()
	body["loop"], body["ttl_ms"], body["takeover"] = loop, opts.Duration.Milliseconds(), opts.Takeover
	addTimeLimit(body, opts.TimeLimit)
	a := h.call(ctx, httpRequest{method: http.MethodPost, path: "/claims", body: body, fresh: true})
	res, err := a.result()
	if a.Outcome != "ok" {
		return nil, res, err
	}
	heartbeats := loop == ""
	return h.hold(work, a, heartbeats), res, nil
}

// addTimeLimit leaves the JSON member out if there is no limit, as a script for an older cluster does.
func addTimeLimit(body members, limit time.Duration) members {
	if limit > 0 {
		body["time_limit_ms"] = limit.Milliseconds()
	}
	return body
}

// hold makes a lease of a grant.
func (h *httpCaller) hold(work context.Context, a httpAnswer, heartbeats bool) *httpLease {
	l := &httpLease{caller: h, grant: a, deadline: a.sent.Add(time.Duration(a.ExpiresIn) * time.Millisecond)}
	// The call ID in work is that of the claim, so it is cleared for the lease's later requests.
	work, l.letGo = context.WithCancel(context.WithValue(work, callID{}, nil))
	l.ctx, l.lose = context.WithCancelCause(work)
	l.expiry = time.AfterFunc(time.Until(l.deadline), func() { l.lose(errOwnClock) })
	if heartbeats {
		go l.sendHeartbeats(work, h.node)
	}
	return l
}

// sendHeartbeats asks the nodes in turn without waiting for answers, so that a dead node costs no time. The
// first heartbeat comes early, or short work would never have one.
func (l *httpLease) sendHeartbeats(work context.Context, node int) {
	for pause := l.Duration() / 30; rest(work, pause); pause = l.Duration() / 6 {
		node = l.caller.nodeAfter(node)
		go func(node int) {
			ctx, cancel := context.WithTimeout(work, l.Duration())
			defer cancel()
			const renews = true
			l.observe(l.caller.try(ctx, node, l.heartbeat()), renews)
		}(node)
	}
}

func (l *httpLease) route(action string) string { return "/claims/" + l.grant.Lease + "/" + action }

func (l *httpLease) heartbeat() httpRequest {
	return httpRequest{method: http.MethodPost, path: l.route("heartbeat"), fresh: true}
}

// observe learns from an answer: it gives the lease up if the board says that it has ended, and moves the deadline if a renewal
// succeeded. renews says that the request was a renewal.
func (l *httpLease) observe(a httpAnswer, renews bool) {
	if slices.Contains([]string{"lease_expired", "stale_lease", "no_lease", "not_holder", "loop_ended"}, a.Code) ||
		slices.Contains(a.Ended, leaseName{l.Key(), l.Generation()}) {
		l.letGo()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	renewed := renews && a.Outcome == "ok"
	if until := a.sent.Add(l.Duration()); renewed && l.ctx.Err() == nil && until.After(l.deadline) {
		l.deadline = until
		l.expiry.Reset(time.Until(until))
	}
}

func (l *httpLease) call(ctx context.Context, r httpRequest) (*boardpb.Result, error) {
	a := l.caller.call(ctx, r)
	renews := r.fresh // claims are fresh too, but they do not go through this method
	l.observe(a, renews)
	return a.result()
}

func (l *httpLease) Key() string              { return l.grant.Key }
func (l *httpLease) Generation() uint64       { return l.grant.Generation }
func (l *httpLease) Duration() time.Duration  { return time.Duration(l.grant.TTL) * time.Millisecond }
func (l *httpLease) Context() context.Context { return l.ctx }
func (l *httpLease) LetGo()                   { l.letGo() }
func (l *httpLease) loopID() string           { return l.grant.Loop }

func (l *httpLease) Previous() (all []*boardpb.Previous) {
	for _, p := range l.grant.Previous {
		all = append(all, &boardpb.Previous{EndedBy: boardpb.EndedBy(boardpb.EndedBy_value["ENDED_BY_"+strings.ToUpper(p.EndedBy)])})
	}
	return all
}

func (l *httpLease) Deadline() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.deadline
}

func (l *httpLease) Ended() client.Ended {
	return client.Ended{OwnClock: errors.Is(context.Cause(l.ctx), errOwnClock)}
}

func (l *httpLease) Complete(ctx context.Context, result []byte, resultsKey string) (*boardpb.Result, error) {
	return l.call(ctx, post(l.route("complete"), members{"result": json.RawMessage(result), "results_key": resultsKey}))
}

func (l *httpLease) completeAndClaim(work context.Context, done client.Done, pattern string, opts client.NextOptions) (heldLease, *boardpb.Result, error) {
	ctx, cancel := context.WithTimeout(work, opts.Timeout)
	defer cancel()
	a := l.caller.call(ctx, post(l.route("complete"), addTimeLimit(
		members{"result": json.RawMessage(done.Result), "results_key": done.ResultsKey, "next": pattern, "ttl_ms": opts.Duration.Milliseconds()},
		opts.TimeLimit)))
	const renews = false
	l.observe(a, renews)
	res, err := a.result()
	if err != nil || a.Claim == nil || a.Claim.Lease == "" {
		return nil, res, err
	}
	a.Claim.sent = a.sent
	res.Results = []*boardpb.Result{{Outcome: boardpb.Outcome_OUTCOME_OK, Key: a.Claim.Key, Generation: a.Claim.Generation}}
	const heartbeats = true
	return l.caller.hold(work, *a.Claim, heartbeats), res, nil
}

func (l *httpLease) Fail(ctx context.Context, reason string, retryAfter time.Duration) (*boardpb.Result, error) {
	return l.call(ctx, post(l.route("fail"), members{"reason": reason, "retry_after_ms": retryAfter.Milliseconds()}))
}

func (l *httpLease) release(ctx context.Context) (*boardpb.Result, error) {
	return l.call(ctx, post(l.route("release"), nil))
}

func (l *httpLease) Postpone(ctx context.Context, retryAfter time.Duration) (*boardpb.Result, error) {
	return l.call(ctx, post(l.route("release"), members{"retry_after_ms": retryAfter.Milliseconds()}))
}

func (l *httpLease) renew(ctx context.Context) (*boardpb.Result, error) {
	return l.call(ctx, l.heartbeat())
}

func (l *httpLease) renewLoop(ctx context.Context) (*boardpb.Result, error) {
	return l.call(ctx, httpRequest{method: http.MethodPut, path: "/loops/" + l.loopID(), fresh: true})
}

func (l *httpLease) closeLoop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	l.caller.call(ctx, httpRequest{method: http.MethodDelete, path: "/loops/" + l.loopID()})
}

func (l *httpLease) deleteKey(ctx context.Context) (*boardpb.Result, error) {
	return l.call(ctx, httpRequest{method: http.MethodDelete, path: "/keys/" + l.Key() + "?lease=" + l.grant.Lease})
}

func (l *httpLease) overwrite(ctx context.Context, value []byte) (*boardpb.Result, error) {
	return l.call(ctx, put(fmt.Sprintf("/keys/%s?if_version=*&lease=%s", l.Key(), l.grant.Lease), value))
}

func (l *httpLease) setPartial(ctx context.Context, key string, value []byte) (*boardpb.Result, error) {
	return l.call(ctx, put(fmt.Sprintf("/keys/%s?if_version=*&for_claim=%s", key, l.grant.Lease), value))
}

func (l *httpLease) appendFenced(ctx context.Context, key string, value []byte) (*boardpb.Result, error) {
	return l.call(ctx, post("/append/"+key+"?lease="+l.grant.Lease, json.RawMessage(value)))
}
