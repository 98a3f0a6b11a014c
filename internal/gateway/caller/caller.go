package caller

import (
	"context"
	"sync/atomic"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/inprocess"
	wirepb "raftboard/transport/pb"
)

// Caller is the authenticated sender of one request.
type Caller struct {
	// Client serves all requests of this caller. Its loops must be attached or manual, or the node
	// would keep the leases of a dead caller alive.
	Client *client.Client
	Actor  *boardpb.Actor
	Agent  string // the header Raftboard-Agent
	Node   inprocess.Conn

	calls      atomic.Int64
	failedRead atomic.Pointer[wirepb.ReadResponse]
}

// FailedRead returns the request's last refused read, or nil. The client's error lacks its revision.
func (c *Caller) FailedRead() *wirepb.ReadResponse { return c.failedRead.Load() }

// Board returns a handle that remembers nothing of earlier requests.
func (c *Caller) Board(name string) *client.Board { return c.Client.BoardOf(name, "") }

type contextKey struct{}

// With puts a caller into a context.
func With(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, contextKey{}, c)
}

// From returns the caller of a request, or nil if the request needs no credential.
func From(ctx context.Context) *Caller {
	c, _ := ctx.Value(contextKey{}).(*Caller)
	return c
}
