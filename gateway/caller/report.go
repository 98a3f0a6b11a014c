package caller

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

type reportKey struct{}

// WithReport adds the report of each attempt to the command that ends that attempt. It works
// through the context, because a request may be split into several commands.
func WithReport(ctx context.Context, report *boardpb.Report) context.Context {
	return context.WithValue(ctx, reportKey{}, report)
}

// applyWithReport sends a command with the reports of the attempts that it ends.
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
	request = proto.CloneOf(request) // the caller may send its own again
	request.Command.WithReport = &boardpb.Report{Attempts: attempts}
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
