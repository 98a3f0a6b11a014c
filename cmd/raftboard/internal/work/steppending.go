package work

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/counts"
	"raftboard/internal/system/concurrent"
)

// storePendingSteps stores the finished steps of a job that was stopped because no node renewed its lease. The worker's
// clock has ended the lease, but on the board it usually outlasts an outage. If it does not, the board refuses the
// steps.
func (w *workRun) storePendingSteps(in string, lease *client.Lease) {
	if ended := lease.Ended(); !ended.OwnClock || ended.Cause != boardpb.EndedBy_ENDED_BY_EXPIRED {
		return
	}
	spent := counts.Report(lease.For(), job.CountFileOf(in, lease.For()).Read().Unsent())
	for _, op := range job.StepDirOf(in).Pending(lease.For()) {
		if err := storeAfterOutage(w.aborted, lease, op, spent); err != nil {
			w.display.sayLost(fmt.Sprintf("warning: the step %s of %s was not stored, so it will run again: %v", op.Steps[0].Name, op.Key, err))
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
