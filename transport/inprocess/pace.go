package inprocess

import (
	"context"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// One HTTP request may take several calls to the node, and each of them counts against the caller's rate limit. This file
// decides which of them wait for that limit instead of being refused.

// How long a call waits for its turn under the rate limit: a later call of a request, and one that is Patient.
const laterCallWait, patientWait = 3 * time.Second, 10 * time.Second

type (
	callsKey   struct{}
	patientKey struct{}
)

// BeginRequest returns the context for the calls of one request.
func BeginRequest(ctx context.Context) context.Context {
	return context.WithValue(ctx, callsKey{}, new(atomic.Int64))
}

// Patient returns a context whose calls always wait for the rate limit, and wait longer. It is for calls whose refusal would
// leave a request half done.
func Patient(ctx context.Context) context.Context {
	return context.WithValue(ctx, patientKey{}, true)
}

// Pace makes one call to the node. The rate limit refuses the first call of a request at once, but
// later ones wait for their turn. Otherwise a request that takes more calls than the limit allows
// in a second could never pass. A call that belongs to no request does not wait.
func Pace(ctx context.Context, call func() *boardpb.Result) *boardpb.Result {
	calls, inRequest := ctx.Value(callsKey{}).(*atomic.Int64)
	first := inRequest && calls.Add(1) == 1
	longest := laterCallWait
	switch {
	case ctx.Value(patientKey{}) != nil:
		longest = patientWait
	case !inRequest:
		return call()
	case first:
		// The first call does not wait, unless it is refused and the request has made a second call meanwhile. That call may have
		// overtaken this one and used up the limit.
		if res := call(); res.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS || calls.Load() == 1 {
			return res
		}
	}
	giveUp := time.Now().Add(longest)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(giveUp.Add(time.Second)) {
		giveUp = deadline.Add(-time.Second) // a write that the deadline cuts short has an unknown outcome
	}
	for {
		res := call()
		wait := time.Duration(res.GetRetryAfterMs()+1) * time.Millisecond // the node rounds down
		if res.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS || wait > time.Until(giveUp) {
			return res
		}
		if concurrent.Sleep(ctx, wait) != nil {
			return res
		}
	}
}
