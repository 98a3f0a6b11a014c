package client

import (
	"context"

	"google.golang.org/protobuf/proto"

	wirepb "raftboard/transport/pb"
)

// viewerKey is the context key under which a worker stores a job's lease, so that Board.View knows which job calls it.
type viewerKey struct{}

func withViewer(ctx context.Context, lease *Lease) context.Context {
	return context.WithValue(ctx, viewerKey{}, lease)
}

// forJob adds to a query which job asks, if ctx belongs to a job.
// A view hides the caller's own writes, and all jobs of a worker write under one name. So without this addition,
// the view would also hide what the worker's other jobs have written.
func (b *Board) forJob(ctx context.Context, q *wirepb.ViewQuery) *wirepb.ViewQuery {
	lease, inJob := ctx.Value(viewerKey{}).(*Lease)
	// With Job or Mine, the caller has already chosen which of its own writes the view shows.
	callerHasChosen := q.Job != nil || q.Mine
	if !inJob || lease.loopVia(b).b != b || callerHasChosen {
		return q
	}
	q = proto.CloneOf(q)
	q.Job = lease.Job()
	return q
}
