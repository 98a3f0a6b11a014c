package grpcapi

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
)

// refuseOldClient refuses the Go client and the command line of releases before 0.6.0, which would misread today's answers. They
// name themselves, and state a lower feature level or none. Other gRPC callers need not send either header.
func refuseOldClient(ctx context.Context) error {
	isOurs := len(metadata.ValueFromIncomingContext(ctx, auth.ClientHeader)) > 0
	if !isOurs || query.CallerLevel(ctx) >= state.Level6 {
		return nil
	}
	return refusal.StatusOf(refusal.New(boardpb.Code_CODE_NOT_ACTIVE, "this client is older than raftboard 0.6.0, and the node no longer serves it",
		"upgrade the raftboard binary or the Go client"), nil)
}

func refuseOldUnary(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if err := refuseOldClient(ctx); err != nil {
		return nil, err
	}
	return next(ctx, request)
}

func refuseOldStream(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if err := refuseOldClient(stream.Context()); err != nil {
		return err
	}
	return next(server, stream)
}
