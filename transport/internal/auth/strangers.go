package auth

import (
	"context"
	"sync"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/tap"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
	"raftboard/transport/internal/refusal"
)

// MaxStrangers bounds the open calls whose credential this node does not know. gRPC reads a message of up to
// limits.MaxMessageBytes before a handler can check the caller, so strangers could otherwise fill the memory.
const MaxStrangers = 64

// AtTheDoor enforces MaxStrangers. gRPC calls it when the headers of a call have arrived, before it reads any message.
//
// It runs on the goroutine that reads the connection, so it looks only at this node's state and never asks the leader. A caller
// whose credential is newer than that state counts as a stranger until Known is called. If a call is refused here, gRPC keeps
// its context until the deadline that the caller chose.
func (s *Authenticator) AtTheDoor(ctx context.Context, _ *tap.Info) (context.Context, error) {
	if s.Off || certs.IsNode(ctx) || s.knows(ctx) {
		return ctx, nil
	}
	if refused := s.Strangers.Enter(); refused != nil {
		return ctx, refusal.StatusOf(refused, nil)
	}
	leave := sync.OnceFunc(s.Strangers.Leave)
	context.AfterFunc(ctx, leave) // the end of the call
	return context.WithValue(ctx, strangerKey{}, leave), nil
}

type strangerKey struct{}

// Known stops counting a call as a stranger's once its credential has been checked, because the call may last for long.
func Known(ctx context.Context) {
	if leave, _ := ctx.Value(strangerKey{}).(func()); leave != nil {
		leave()
	}
}

func (s *Authenticator) knows(ctx context.Context) bool {
	md, _ := metadata.FromIncomingContext(ctx)
	token, refused := bearer(md)
	cert, n := certs.Certificate(ctx), s.Member.Node.Load()
	if boardpb.IsJobToken(token) {
		return n != nil && findJob(n.View(), token) != nil
	}
	hasCredential := refused == nil && (token != "" || cert != nil)
	return hasCredential && n != nil && findCaller(n.View(), token, cert) != nil
}
