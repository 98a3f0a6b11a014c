package auth

import (
	"context"
	"sync"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/tap"

	"raftboard/transport/certs"
	"raftboard/transport/internal/refusal"
)

// MaxStrangers bounds what callers without a known credential can make a node hold: a message of up to
// limits.MaxMessageBytes is read before a call's handler can ask whose it is.
const MaxStrangers = 64

// AtTheDoor runs when the headers of a call are there and nothing else is. It runs on the goroutine that
// reads the connection, so it asks this node's own state and never the leader: who has a credential that
// is younger than that is a stranger for a moment, and passes like the others while there is room. gRPC
// keeps the context of a call that is refused here until the deadline that its caller chose.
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

// Known gives the place of a stranger back whose credential this node has heard of meanwhile: its call may
// last for long.
func Known(ctx context.Context) {
	if leave, _ := ctx.Value(strangerKey{}).(func()); leave != nil {
		leave()
	}
}

func (s *Authenticator) knows(ctx context.Context) bool {
	md, _ := metadata.FromIncomingContext(ctx)
	token, refused := bearer(md)
	cert, n := certs.Certificate(ctx), s.Member.Node.Load()
	hasCredential := refused == nil && (token != "" || cert != nil)
	return hasCredential && n != nil && findCaller(n.View(), token, cert) != nil
}
