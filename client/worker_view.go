package client

import (
	"context"

	"google.golang.org/protobuf/proto"

	wirepb "raftboard/transport/pb"
)

// strictJobKey finds the lease in the context of a strict worker's job, so that Board.View knows which job asks.
type strictJobKey struct{}

func (w *worker) withStrictJob(ctx context.Context, lease *Lease) context.Context {
	if !w.opts.Strict {
		return ctx
	}
	return context.WithValue(ctx, strictJobKey{}, lease)
}

// forStrictJob names the job of ctx in a query. A view would otherwise leave out what all jobs of the worker have written.
func (b *Board) forStrictJob(ctx context.Context, q *wirepb.ViewQuery) *wirepb.ViewQuery {
	lease, inJob := ctx.Value(strictJobKey{}).(*Lease)
	callerHasChosen := q.Job != nil || q.Mine
	if !inJob || lease.loop.b != b || callerHasChosen {
		return q
	}
	q = proto.CloneOf(q)
	q.Job = lease.Job()
	return q
}
