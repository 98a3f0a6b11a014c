package work

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// storePendingSteps stores the finished steps of a job that was stopped because no node renewed its lease. The lease has run
// out by the worker's own clock, but on the board a lease usually outlasts an outage. If this one has not, the board refuses
// the steps. The argument in is the job's $RAFTBOARD_IN.
func storePendingSteps(ctx context.Context, in string, lease *client.Lease, warn func(string)) {
	if ended := lease.Ended(); !ended.OwnClock || ended.Cause != boardpb.EndedBy_ENDED_BY_EXPIRED {
		return
	}
	// The job's unsent counts, such as tokens or dollars, are stored together with the steps.
	spent := attemptinfo.CountsReport(lease.For(), job.CountFileOf(in, lease.For()).Read().Unsent())
	for _, op := range job.StepDirOf(in).Pending(lease.For()) {
		if err := storeAfterOutage(ctx, lease, op, spent); err != nil {
			warn(fmt.Sprintf("warning: the step %s of %s was not stored, so it will run again: %v", op.Steps[0].Name, op.Key, err))
		}
	}
}

func storeAfterOutage(ctx context.Context, lease *client.Lease, op *boardpb.StoreSteps, spent *boardpb.Report) error {
	ctx, stop := lease.FinishContext(ctx)
	defer stop()
	for {
		_, err := lease.Loop().Do(ctx, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}, WithReport: spent})
		if !errors.Is(err, client.ErrUnavailable) || concurrent.Sleep(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}
