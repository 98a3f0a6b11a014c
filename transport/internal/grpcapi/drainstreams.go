package grpcapi

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// drainLibraryStreams ends the streams of gRPC's health and reflection services when the node drains, that is, takes no more
// calls because it is stopping. Those services know nothing of that, so one idle caller would hold up every stop.
func (s interceptors) drainLibraryStreams(server any, stream grpc.ServerStream, call *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if !strings.HasPrefix(call.FullMethod, "/grpc.") {
		return next(server, stream)
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	go func() {
		select {
		case <-s.member.Draining:
			cancel()
		case <-ctx.Done():
		}
	}()
	err := next(server, cancellableStream{stream, ctx})
	endedByDrain := ctx.Err() != nil && stream.Context().Err() == nil
	if !endedByDrain {
		return err
	}
	if call.FullMethod == healthpb.Health_Watch_FullMethodName { // the handler may have ended before it sent this
		_ = stream.SendMsg(&healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_NOT_SERVING})
	}
	return status.Error(codes.Unavailable, "this node is stopping")
}

// cancellableStream is a stream whose handler stops waiting when ctx ends.
type cancellableStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s cancellableStream) Context() context.Context { return s.ctx }

func (s cancellableStream) RecvMsg(message any) error {
	received := make(chan error, 1)
	go func() { received <- s.ServerStream.RecvMsg(message) }() // at the latest, it ends with the stream
	select {
	case err := <-received:
		return err
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}
