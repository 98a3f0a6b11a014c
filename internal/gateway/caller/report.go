package caller

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/counts"
	wirepb "raftboard/transport/pb"
)

type reportKey struct{}

// WithReport makes the news of each attempt ride on the command that ends it, into however many commands a request is split.
func WithReport(ctx context.Context, report *boardpb.Report) context.Context {
	return context.WithValue(ctx, reportKey{}, report)
}

// applyWithReport leaves the report out below feature level 4, where the lease must still end.
func (c requestConn) applyWithReport(ctx context.Context, request *wirepb.ApplyRequest) *wirepb.ApplyResponse {
	report, _ := ctx.Value(reportKey{}).(*boardpb.Report)
	var riders []*boardpb.AttemptReport
	for _, a := range report.GetAttempts() {
		if cmd := request.GetCommand(); ends(cmd, a) || slices.ContainsFunc(cmd.GetWorkBatch().GetSteps(), func(s *boardpb.WorkStep) bool { return ends(s, a) }) {
			riders = append(riders, a)
		}
	}
	if len(riders) == 0 {
		return c.Conn.Apply(ctx, request)
	}
	loaded := func() *wirepb.ApplyRequest { // each try needs a copy, because the server writes into a command
		loaded := proto.CloneOf(request)
		loaded.Command.WithReport = &boardpb.Report{Attempts: riders}
		return loaded
	}
	response := c.Conn.Apply(ctx, loaded())
	if response.GetResult().GetCode() != boardpb.Code_CODE_NOT_ACTIVE {
		return response
	}
	plain := loaded()
	if plain.Command = counts.BelowLevel6(plain.Command); plain.Command != nil {
		response = c.Conn.Apply(ctx, plain)
	}
	if response.GetResult().GetCode() != boardpb.Code_CODE_NOT_ACTIVE {
		return response
	}
	return c.Conn.Apply(ctx, request)
}

// operation is a command, or a step of a batch.
type operation interface {
	GetComplete() *boardpb.Complete
	GetFail() *boardpb.Fail
	GetRelease() *boardpb.Release
}

func ends(op operation, a *boardpb.AttemptReport) bool {
	return op.GetComplete().GetKey() == a.Key || op.GetFail().GetKey() == a.Key || op.GetRelease().GetKey() == a.Key
}
