package caller

import (
	"context"
	"sync/atomic"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// Caller is the authenticated sender of one request.
type Caller struct {
	// Client serves all requests of this caller. Get its loops (sessions on a board) only from AttachLoop, or open them with the
	// option Manual. The client renews any other loop by itself, so the node would keep the leases of a dead caller alive.
	Client *client.Client
	Actor  *boardpb.Actor
	Agent  string // the header Raftboard-Agent
	Node   inprocess.Conn
	Host   inprocess.Node // the node itself; a request for the cluster's id has no credential, and can use only this

	failedRead atomic.Pointer[wirepb.ReadResponse]
}

// FailedRead returns the answer to the request's last refused read, or nil. Unlike the client's error, it has the board's revision.
func (c *Caller) FailedRead() *wirepb.ReadResponse { return c.failedRead.Load() }

// Watch is Node.Watch, paced by the caller's rate limit like the other calls of a request.
func (c *Caller) Watch(ctx context.Context, request *wirepb.WatchRequest, send func(*wirepb.WatchResponse) error) *boardpb.Result {
	return inprocess.Pace(ctx, func() *boardpb.Result { return c.Node.Watch(ctx, request, send) })
}

type contextKey struct{}

// With puts a caller into the context of its request.
func With(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(inprocess.BeginRequest(ctx), contextKey{}, c)
}

// From returns the caller of a request, or nil if With has put none into the context. For a request for the cluster's id, which
// needs no credential, only Host is set.
func From(ctx context.Context) *Caller {
	c, _ := ctx.Value(contextKey{}).(*Caller)
	return c
}
