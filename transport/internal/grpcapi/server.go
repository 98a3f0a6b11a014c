package grpcapi

import (
	"context"
	"runtime/debug"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/tap"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/watch"
	"raftboard/transport/internal/wire"
	"raftboard/transport/transfer"
)

const (
	minClientPing = 10 * time.Second                 // a client that pings more often is cut off
	serverPing    = 20 * time.Second                 // how the server notices clients that are gone
	connAgeGrace  = limits.StreamAge + 5*time.Minute // longer than any stream lasts
)

// callers finds out who a call is from.
type callers interface {
	ResolveActor(context.Context) (*boardpb.Actor, *boardpb.Result)
	AtTheDoor(context.Context, *tap.Info) (context.Context, error)
}

// panicReporter logs a panic and returns the answer for the call that it ended.
type panicReporter interface {
	Panicked(p any, stack []byte) *boardpb.Result
}

// interceptors run around every call.
type interceptors struct {
	member  *member.Local
	service panicReporter
}

// NewServer returns a server without services. One connection may have maxStreams calls open.
func NewServer(w *wire.Wire, local *member.Local, auth callers, panics panicReporter, maxStreams uint32) *grpc.Server {
	s := interceptors{local, panics}
	return grpc.NewServer(
		grpc.MaxRecvMsgSize(limits.MaxMessageBytes), grpc.MaxSendMsgSize(limits.MaxMessageBytes), grpc.MaxHeaderListSize(limits.MaxHeaderBytes),
		grpc.StaticStreamWindowSize(limits.ReceiveWindow), grpc.StaticConnWindowSize(limits.ReceiveWindow),
		grpc.InTapHandle(auth.AtTheDoor), grpc.MaxConcurrentStreams(maxStreams),
		grpc.Creds(w.GrpcPort(local.Identity)),
		grpc.ForceServerCodecV2(watch.ReadyCodec{CodecV2: transfer.Codec{CodecV2: newBoundedCodec(encoding.GetCodecV2("proto"))}}),
		grpc.ChainUnaryInterceptor(s.recoverUnary, w.AdmitUnary, refuseOldUnary),
		grpc.ChainStreamInterceptor(s.recoverStream, w.AdmitStream, refuseOldStream, s.drainLibraryStreams),
		// Even Stop waits for a connection that never finishes its handshake, by default for two minutes.
		grpc.ConnectionTimeout(limits.HandshakeTimeout),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minClientPing, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			Time: serverPing, Timeout: wire.PeerPingWait, MaxConnectionAge: limits.ConnAge, MaxConnectionAgeGrace: connAgeGrace,
		}),
	)
}

// recoverUnary keeps a panic in one call from ending the process.
func (s interceptors) recoverUnary(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (answer any, err error) {
	defer func() {
		if p := recover(); p != nil {
			answer, err = nil, refusal.StatusOf(s.service.Panicked(p, debug.Stack()), s.member.Leader())
		}
	}()
	return next(ctx, request)
}

// recoverStream does the same for streams.
func (s interceptors) recoverStream(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = refusal.StatusOf(s.service.Panicked(p, debug.Stack()), s.member.Leader())
		}
	}()
	return next(server, stream)
}
