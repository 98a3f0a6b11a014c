package workload

import (
	"context"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// heldLease is what workers and holders do with a lease, over gRPC or HTTP. The exported methods are
// those of client.Lease.
type heldLease interface {
	Key() string
	Generation() uint64
	Duration() time.Duration
	Previous() []*boardpb.Previous
	Context() context.Context
	Deadline() time.Time
	Ended() client.Ended
	LetGo()
	Complete(ctx context.Context, result []byte, resultsKey string) (*boardpb.Result, error)
	Fail(ctx context.Context, reason string, retryAfter time.Duration) (*boardpb.Result, error)
	Postpone(ctx context.Context, retryAfter time.Duration) (*boardpb.Result, error)

	loopID() string
	release(ctx context.Context) (*boardpb.Result, error)
	completeAndClaim(work context.Context, done client.Done, pattern string, opts client.NextOptions) (heldLease, *boardpb.Result, error)
	renew(ctx context.Context) (*boardpb.Result, error)
	renewLoop(ctx context.Context) (*boardpb.Result, error)
	closeLoop(ctx context.Context)
	deleteKey(ctx context.Context) (*boardpb.Result, error)
	overwrite(ctx context.Context, value []byte) (*boardpb.Result, error)
	setPartial(ctx context.Context, key string, value []byte) (*boardpb.Result, error)
	appendFenced(ctx context.Context, key string, value []byte) (*boardpb.Result, error)
}

type grpcLease struct{ *client.Lease }

// heldOverGRPC converts what a claim of the Go client returns.
func heldOverGRPC(lease *client.Lease, res *boardpb.Result, err error) (heldLease, *boardpb.Result, error) {
	if lease == nil {
		return nil, res, err
	}
	return grpcLease{lease}, res, err
}

func (l grpcLease) loopID() string { return l.Loop().ID() }

func (l grpcLease) completeAndClaim(work context.Context, done client.Done, pattern string, opts client.NextOptions) (heldLease, *boardpb.Result, error) {
	return heldOverGRPC(l.CompleteAndClaimNext(work, done, pattern, opts))
}

func (l grpcLease) release(ctx context.Context) (*boardpb.Result, error) { return l.GiveBack(ctx) }

func (l grpcLease) renew(ctx context.Context) (*boardpb.Result, error) { return l.Heartbeat(ctx, 0) }

func (l grpcLease) renewLoop(ctx context.Context) (*boardpb.Result, error) {
	return l.Loop().Keepalive(ctx)
}

func (l grpcLease) closeLoop(ctx context.Context) { closeLoop(ctx, l.Loop()) }

func (l grpcLease) deleteKey(ctx context.Context) (*boardpb.Result, error) { return l.Delete(ctx, 0) }

func (l grpcLease) overwrite(ctx context.Context, value []byte) (*boardpb.Result, error) {
	return l.Set(ctx, value, client.SetOptions{})
}

func (l grpcLease) setPartial(ctx context.Context, key string, value []byte) (*boardpb.Result, error) {
	return l.Loop().Set(ctx, key, value, l.Attach(client.SetOptions{Overwrite: true}))
}

func (l grpcLease) appendFenced(ctx context.Context, key string, value []byte) (*boardpb.Result, error) {
	return l.Loop().Append(ctx, key, value, client.AppendOptions{Fence: l.For()})
}
