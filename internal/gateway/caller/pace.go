package caller

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

const maxPaceWait = 3 * time.Second

// pace makes one call to the node. The rate limit refuses the first call of a request at once, but
// later ones wait for their turn. Otherwise a request that takes more calls than the limit allows
// in a second could never pass. c is nil for a call that belongs to no request.
func (c *Caller) pace(ctx context.Context, call func() *boardpb.Result) *boardpb.Result {
	if c == nil {
		return call()
	}
	if c.calls.Add(1) == 1 {
		// A second call of this request may have overtaken the first one, and taken its turn.
		if res := call(); res.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS || c.calls.Load() == 1 {
			return res
		}
	}
	giveUp := time.Now().Add(maxPaceWait)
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

// Watch is Node.Watch as one of a request's calls.
func (c *Caller) Watch(ctx context.Context, request *wirepb.WatchRequest, send func(*wirepb.WatchResponse) error) *boardpb.Result {
	return c.pace(ctx, func() *boardpb.Result { return c.Node.Watch(ctx, request, send) })
}
