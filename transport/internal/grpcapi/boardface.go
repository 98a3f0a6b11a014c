package grpcapi

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/peer"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/service"
	"raftboard/transport/internal/watch"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

// BoardFace implements the gRPC service Board, which workers use. Apply and Read are the unary forms of the calls on a Session,
// and return a refusal as an error.
type BoardFace struct {
	wirepb.UnimplementedBoardServer
	Member     *member.Local
	Auth       callers
	Service    *service.Service // not an interface: a session runs the stages of a call itself
	Hub        *watch.Hub
	Forward    *peer.Forwarder
	Paces      *limits.Paces
	Sessions   *limits.Gate
	PerSession int // the most calls in flight on one session
	Metrics    *metrics.Metrics
	Logger     hclog.Logger
}

// admit finds out who makes a unary call, and counts the call against their rate.
func (f *BoardFace) admit(ctx context.Context, c *boardpb.Command) (*boardpb.Actor, *boardpb.Result) {
	actor, refused := f.Auth.ResolveActor(ctx)
	if refused != nil {
		return nil, refused
	}
	return actor, f.Paces.TakeFor(actor, c)
}

func (f *BoardFace) Apply(ctx context.Context, request *wirepb.ApplyRequest) (*wirepb.ApplyResponse, error) {
	actor, refused := f.admit(ctx, request.GetCommand())
	if refused != nil {
		return nil, refusal.StatusOf(refused, f.Member.Leader())
	}
	began := time.Now()
	answer := f.Service.Apply(ctx, actor, request)
	f.Metrics.Wrote(metrics.Unary, request.GetCommand(), answer.Result, time.Since(began))
	planted.Point("answer-send")
	if err := refusal.StatusOf(answer.Result, answer.Leader); err != nil {
		return nil, err
	}
	return answer, nil
}

func (f *BoardFace) Read(ctx context.Context, request *wirepb.ReadRequest) (*wirepb.ReadResponse, error) {
	actor, refused := f.admit(ctx, nil)
	if refused != nil {
		return nil, refusal.StatusOf(refused, f.Member.Leader())
	}
	began := time.Now()
	answer := f.Service.Read(ctx, actor, request)
	f.Metrics.Read(metrics.Unary, request, answer.Failure, time.Since(began))
	if err := refusal.StatusOf(answer.Failure, answer.Leader); err != nil {
		return nil, err
	}
	return answer, nil
}

// Watch streams the events of a board. Its final status says why it ended. A reader that keeps up also gets that reason as the
// last message.
func (f *BoardFace) Watch(request *wirepb.WatchRequest, stream grpc.ServerStreamingServer[wirepb.WatchResponse]) error {
	ctx := stream.Context()
	actor, refused := f.Auth.ResolveActor(ctx)
	if refused != nil {
		return refusal.StatusOf(refused, f.Member.Leader())
	}
	if where := board.UnknownIn(request); where != "" {
		return refusal.StatusOf(refusal.NewerCaller(where), nil)
	}
	send := func(m *watch.Sending) error { return stream.SendMsg(m) }
	if err := refusal.StatusOf(f.Hub.ServeWatch(ctx, actor, request, send), f.Member.Leader()); err != nil {
		return err
	}
	return ctx.Err()
}

// Watches streams many watches at once. Its final status says why it ended.
func (f *BoardFace) Watches(stream grpc.BidiStreamingServer[wirepb.WatchesRequest, wirepb.WatchesResponse]) error {
	ctx := stream.Context()
	actor, refused := f.Auth.ResolveActor(ctx)
	if refused == nil {
		send := func(m *watch.Sending) error { return stream.SendMsg(m) }
		refused = f.Hub.ServeWatches(ctx, actor, stream.Recv, send)
	}
	return refusal.StatusOf(refused, f.Member.Leader())
}

// Export streams a whole board. It takes the role operator or backup, because it holds what no other read shows, such as the
// answers that the board remembers for retries.
func (f *BoardFace) Export(request *wirepb.ExportRequest, stream grpc.ServerStreamingServer[wirepb.ExportResponse]) error {
	actor, refused := f.Auth.ResolveActor(stream.Context())
	if refused == nil {
		refused = f.Service.ServeExport(stream.Context(), actor, request, stream.Send)
	}
	return refusal.StatusOf(refused, f.Member.Leader())
}
