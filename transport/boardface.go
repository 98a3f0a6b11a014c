package transport

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"raftboard/fsm/board"
	"raftboard/internal/planted"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

// boardFace is the gRPC face for workers: the session stream and its unary doubles, which
// are the same calls with a refusal as an error.
type boardFace struct {
	wirepb.UnimplementedBoardServer
	member     *localMember
	auth       callers
	service    *service // not an interface: a session runs the stages of a call itself
	hub        *hub
	forward    *forwarder
	paces      *paces
	sessions   *gate
	perSession int // calls in flight
	metrics    *metrics.Metrics
	logger     hclog.Logger
}

func (f *boardFace) Session(stream grpc.BidiStreamingServer[wirepb.SessionRequest, wirepb.SessionResponse]) error {
	return f.serveSession(stream)
}

func (f *boardFace) Apply(ctx context.Context, request *wirepb.ApplyRequest) (*wirepb.ApplyResponse, error) {
	actor, refused := f.auth.resolveActor(ctx)
	if refused == nil {
		refused = f.paces.take(actor)
	}
	if refused != nil {
		return nil, statusOf(refused, f.member.leader())
	}
	began := time.Now()
	answer := f.service.apply(ctx, actor, request)
	f.metrics.Wrote(metrics.Unary, request.GetCommand(), answer.Result, time.Since(began))
	planted.Point("answer-send")
	if err := statusOf(answer.Result, answer.Leader); err != nil {
		return nil, err
	}
	return answer, nil
}

func (f *boardFace) Read(ctx context.Context, request *wirepb.ReadRequest) (*wirepb.ReadResponse, error) {
	actor, refused := f.auth.resolveActor(ctx)
	if refused == nil {
		refused = f.paces.take(actor)
	}
	if refused != nil {
		return nil, statusOf(refused, f.member.leader())
	}
	began := time.Now()
	answer := f.service.read(ctx, actor, request)
	f.metrics.Read(metrics.Unary, request, answer.Failure, time.Since(began))
	if err := statusOf(answer.Failure, answer.Leader); err != nil {
		return nil, err
	}
	return answer, nil
}

// Watch ends with a status that carries why, and before it, if the reader keeps up, the
// same as a message.
func (f *boardFace) Watch(request *wirepb.WatchRequest, stream grpc.ServerStreamingServer[wirepb.WatchResponse]) error {
	ctx := stream.Context()
	actor, refused := f.auth.resolveActor(ctx)
	if refused != nil {
		return statusOf(refused, f.member.leader())
	}
	if where := board.UnknownIn(request); where != "" {
		return statusOf(newerCaller(where), nil)
	}
	send := func(m *sending) error { return stream.SendMsg(m) }
	if err := statusOf(f.hub.serveWatch(ctx, actor, request, send), f.member.leader()); err != nil {
		return err
	}
	return ctx.Err()
}

// Watches ends with a status that carries why.
func (f *boardFace) Watches(stream grpc.BidiStreamingServer[wirepb.WatchesRequest, wirepb.WatchesResponse]) error {
	ctx := stream.Context()
	actor, refused := f.auth.resolveActor(ctx)
	if refused == nil {
		send := func(m *sending) error { return stream.SendMsg(m) }
		refused = f.hub.serveWatches(ctx, actor, stream.Recv, send)
	}
	return statusOf(refused, f.member.leader())
}

// Export is for operators: it holds what no other read shows, such as the windows of loops.
func (f *boardFace) Export(request *wirepb.ExportRequest, stream grpc.ServerStreamingServer[wirepb.ExportResponse]) error {
	actor, refused := f.auth.resolveActor(stream.Context())
	if refused == nil {
		refused = f.service.serveExport(stream.Context(), actor, request, stream.Send)
	}
	return statusOf(refused, f.member.leader())
}
