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

// WithReport adds the report of each attempt to the command that ends that attempt. It works
// through the context, because a request may be split into several commands.
func WithReport(ctx context.Context, report *boardpb.Report) context.Context {
	return context.WithValue(ctx, reportKey{}, report)
}

// applyWithReport sends a command with the reports of the attempts that it ends. The leases must
// end even if an older cluster refuses the reports. So it tries again without what needs feature
// level 6, and then, as for a cluster below level 4, without any report.
func (c requestConn) applyWithReport(ctx context.Context, request *wirepb.ApplyRequest) *wirepb.ApplyResponse {
	report, _ := ctx.Value(reportKey{}).(*boardpb.Report)
	var attempts []*boardpb.AttemptReport
	for _, a := range report.GetAttempts() {
		if cmd := request.GetCommand(); ends(cmd, a) || slices.ContainsFunc(cmd.GetWorkBatch().GetSteps(), func(s *boardpb.WorkStep) bool { return ends(s, a) }) {
			attempts = append(attempts, a)
		}
	}
	if len(attempts) == 0 {
		return c.Conn.Apply(ctx, request)
	}
	withReport := func() *wirepb.ApplyRequest { // each try needs a copy, because the server writes into a command
		clone := proto.CloneOf(request)
		clone.Command.WithReport = &boardpb.Report{Attempts: attempts}
		return clone
	}
	response := c.Conn.Apply(ctx, withReport())
	if response.GetResult().GetCode() != boardpb.Code_CODE_NOT_ACTIVE {
		return response
	}
	plain := withReport()
	plain.Command = counts.BelowLevel6(plain.Command) // nil if the reports use nothing of level 6
	if plain.Command != nil {
		response = c.Conn.Apply(ctx, plain)
	}
	if response.GetResult().GetCode() != boardpb.Code_CODE_NOT_ACTIVE {
		return response
	}
	return c.Conn.Apply(ctx, request)
}

// operation is a command, or one operation of a batch.
type operation interface {
	GetComplete() *boardpb.Complete
	GetFail() *boardpb.Fail
	GetRelease() *boardpb.Release
}

func ends(op operation, a *boardpb.AttemptReport) bool {
	return op.GetComplete().GetKey() == a.Key || op.GetFail().GetKey() == a.Key || op.GetRelease().GetKey() == a.Key
}
