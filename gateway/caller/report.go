package caller

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
	wirepb "raftboard/transport/pb"
)

type reportKey struct{}

// WithReport adds the report of each attempt to the command that ends that attempt, or stores its steps. It works
// through the context, because a request may be split into several commands.
func WithReport(ctx context.Context, report *boardpb.Report) context.Context {
	return context.WithValue(ctx, reportKey{}, report)
}

// applyWithReport sends a command with the reports that belong to it.
func (c requestConn) applyWithReport(ctx context.Context, request *wirepb.ApplyRequest) *wirepb.ApplyResponse {
	report, _ := ctx.Value(reportKey{}).(*boardpb.Report)
	if len(report.GetAttempts()) == 0 {
		return c.Conn.Apply(ctx, request)
	}
	cmd := request.GetCommand()
	carriers := map[carrier]bool{carrierOf(cmd): true}
	for _, step := range cmd.GetWorkBatch().GetSteps() {
		carriers[carrierOf(step)] = true
	}
	attempts := slices.DeleteFunc(slices.Clone(report.Attempts), func(a *boardpb.AttemptReport) bool {
		ends, stores := carriers[carrier{key: a.Key}], carriers[carrier{key: a.Key, storesSteps: true}]
		ridesWithSteps := stores && !a.Last && !planted.Bug("M81")
		return !ends && !ridesWithSteps
	})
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
	GetStoreSteps() *boardpb.StoreSteps
}

// A carrier is an operation that can carry a report on an item. One that only stores steps carries no last report.
type carrier struct {
	key         string
	storesSteps bool
}

func carrierOf(op operation) carrier {
	if o := op.GetStoreSteps(); o != nil {
		return carrier{key: o.Key, storesSteps: true}
	}
	return carrier{key: cmp.Or(op.GetComplete().GetKey(), op.GetFail().GetKey(), op.GetRelease().GetKey())}
}
