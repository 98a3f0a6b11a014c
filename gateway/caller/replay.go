package caller

import (
	"context"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// Replay tells whether the board already knew a request's idempotency key. It serves handlers that
// never see the Result, such as those of tools.
type Replay struct {
	key                string
	answered, replayed atomic.Bool
	forgetLane         atomic.Bool
}

type replayKey struct{}

// TrackReplay follows the write that is sent with this context and key.
func TrackReplay(ctx context.Context, key string) (context.Context, *Replay) {
	r := &Replay{key: key}
	return context.WithValue(ctx, replayKey{}, r), r
}

// Happened reports whether the write got the answer of an earlier one. It is false for nil.
func (r *Replay) Happened() bool { return r != nil && r.replayed.Load() }

// ForgetLane reports whether the board asked for the key's lane to be freed after use. A lane is a
// series of numbered idempotency keys. It is false for nil.
func (r *Replay) ForgetLane() bool { return r != nil && r.forgetLane.Load() }

// Track wraps a connection. Each call through it updates the Replay and the FailedRead of its
// request, and carries the reports of WithReport.
func Track(conn inprocess.Conn) inprocess.Conn {
	transfers, _ := conn.(inprocess.Transfers)
	return requestConn{conn, transfers}
}

type requestConn struct {
	inprocess.Conn
	inprocess.Transfers
}

func (c requestConn) Read(ctx context.Context, request *wirepb.ReadRequest) *wirepb.ReadResponse {
	response := c.Conn.Read(ctx, request)
	if who := From(ctx); who != nil && response.Failure != nil {
		who.failedRead.Store(response)
	}
	return response
}

func (c requestConn) Apply(ctx context.Context, request *wirepb.ApplyRequest) *wirepb.ApplyResponse {
	response := c.applyWithReport(ctx, request)
	r, _ := ctx.Value(replayKey{}).(*Replay)
	if r == nil || r.key != request.GetCommand().GetIdempotencyKey() {
		return response
	}
	if response.GetResult().GetForgetLane() {
		r.forgetLane.Store(true)
	}
	// Only the first answer that is a replay or has no error code counts, because a claim that waits asks again under the same key.
	if res := response.GetResult(); (res.GetReplayed() || res.GetCode() == boardpb.Code_CODE_UNSPECIFIED) && !r.answered.Swap(true) {
		r.replayed.Store(res.GetReplayed())
	}
	return response
}

// Download waits for its turn under the rate limit, instead of being refused, because the same HTTP request has already made a call to
// look the file up.
func (c requestConn) Download(ctx context.Context, request *wirepb.DownloadRequest, send func(*wirepb.DownloadResponse) error) *boardpb.Result {
	return inprocess.Pace(ctx, func() *boardpb.Result { return c.Transfers.Download(ctx, request, send) })
}
