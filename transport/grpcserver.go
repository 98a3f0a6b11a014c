package transport

import (
	"context"
	"runtime/debug"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/tap"

	boardpb "raftboard/fsm/pb"
)

const (
	minClientPing = 10 * time.Second          // a client that pings more often is cut off
	serverPing    = 20 * time.Second          // how the server notices clients that are gone
	connAgeGrace  = streamAge + 5*time.Minute // streams end by themselves before
)

// callers finds out who a call is from.
type callers interface {
	resolveActor(context.Context) (*boardpb.Actor, *boardpb.Result)
	atTheDoor(context.Context, *tap.Info) (context.Context, error)
}

// panicReporter logs a panic and returns the answer for the call that it ended.
type panicReporter interface {
	panicked(p any, stack []byte) *boardpb.Result
}

// interceptors run around every call.
type interceptors struct {
	member  *localMember
	service panicReporter
}

// newGRPCServer returns a server without services. One connection may have maxStreams calls open.
func newGRPCServer(w *wire, local *localMember, auth callers, panics panicReporter, maxStreams uint32) *grpc.Server {
	s := interceptors{local, panics}
	return grpc.NewServer(
		grpc.MaxRecvMsgSize(maxMessageBytes), grpc.MaxSendMsgSize(maxMessageBytes), grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.InTapHandle(auth.atTheDoor), grpc.MaxConcurrentStreams(maxStreams),
		grpc.Creds(w.grpcPort()), grpc.ForceServerCodecV2(readyCodec{CodecV2: encoding.GetCodecV2("proto")}),
		grpc.ChainUnaryInterceptor(s.recoverUnary, w.admitUnary),
		grpc.ChainStreamInterceptor(s.recoverStream, w.admitStream, s.drainLibraryStreams),
		grpc.ConnectionTimeout(handshakeTimeout), // even Stop waits for a silent connection, by default for two minutes
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minClientPing, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			Time: serverPing, Timeout: peerPingWait, MaxConnectionAge: connAge, MaxConnectionAgeGrace: connAgeGrace,
		}),
	)
}

// recoverUnary keeps a panic in one call from ending the process.
func (s interceptors) recoverUnary(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (answer any, err error) {
	defer func() {
		if p := recover(); p != nil {
			answer, err = nil, statusOf(s.service.panicked(p, debug.Stack()), s.member.leader())
		}
	}()
	return next(ctx, request)
}

// recoverStream does the same for streams.
func (s interceptors) recoverStream(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = statusOf(s.service.panicked(p, debug.Stack()), s.member.leader())
		}
	}()
	return next(server, stream)
}
