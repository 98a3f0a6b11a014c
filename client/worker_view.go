package client

import (
	"context"

	"google.golang.org/protobuf/proto"

	wirepb "raftboard/transport/pb"
)

// strictJobKey is the context key under which a strict worker stores a job's lease, so that Board.View knows which job calls it.
type strictJobKey struct{}

func (w *worker) withStrictJob(ctx context.Context, lease *Lease) context.Context {
	if !w.opts.Strict {
		return ctx
	}
	return context.WithValue(ctx, strictJobKey{}, lease)
}

// forStrictJob adds to a query which job asks, if ctx belongs to a job of a strict worker.
// A view hides the caller's own writes, and all jobs of a worker write under one name. So without this addition,
// the view would also hide what the worker's other jobs have written.
func (b *Board) forStrictJob(ctx context.Context, q *wirepb.ViewQuery) *wirepb.ViewQuery {
	lease, inJob := ctx.Value(strictJobKey{}).(*Lease)
	// With Job or Mine, the caller has already chosen which of its own writes the view shows.
	callerHasChosen := q.Job != nil || q.Mine
	if !inJob || lease.loop.b != b || callerHasChosen {
		return q
	}
	q = proto.CloneOf(q)
	q.Job = lease.Job()
	return q
}
