package work

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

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
		store := &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}, WithReport: spent}
		if err := sendThroughOutage(ctx, lease, store); err != nil {
			warn(fmt.Sprintf("warning: the step %s of %s was not stored, so it will run again: %v", op.Steps[0].Name, op.Key, err))
		}
	}
}

// dropUnendedSteps runs when a job has succeeded. A step that was killed has no part in the result, and could not take its pieces
// back. They become a gap, because the step may have been stored at its last moment. After a failure, the next attempt resets them.
func dropUnendedSteps(ctx context.Context, in string, lease *client.Lease, warn func(string)) {
	for _, name := range job.StepDirOf(in).CutOffUnended(lease.For()) {
		if err := sendThroughOutage(ctx, lease, gapForStep(lease.For(), name)); isUnanswered(err) {
			warn(fmt.Sprintf("warning: the readers of %s may keep the pieces of its unfinished step %s: %v", lease.Key(), name, err))
		}
	}
}

// gapForStep replaces the pieces of a step with a gap, if it has any.
func gapForStep(lease *boardpb.LeaseRef, name string) *boardpb.Command {
	op := &boardpb.Emit{Key: lease.Key, Generation: lease.Generation, Pieces: []*boardpb.Piece{{Step: name, Resets: true, Lost: true}}}
	return &boardpb.Command{Op: &boardpb.Command_Emit{Emit: op}}
}

// isUnanswered tells the one failure of a gap that matters. A refusal says that the key has no readers, that the lease is over, or
// that the board has left a gap itself.
func isUnanswered(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknown)
}

func sendThroughOutage(ctx context.Context, lease *client.Lease, command *boardpb.Command) error {
	ctx, stop := lease.FinishContext(ctx)
	defer stop()
	for {
		_, err := lease.Loop().Do(ctx, proto.CloneOf(command))
		if !errors.Is(err, client.ErrUnavailable) || concurrent.Sleep(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}
