package work

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/errcode"
)

// complete attaches the files of the paths to the result. A job that completes its own item also attaches its
// outputs, because its worker can no longer do that.
func (a *app) complete(ctx context.Context, op *boardpb.Complete, paths []string) (err error) {
	cmd, write := &boardpb.Command{Op: &boardpb.Command_Complete{Complete: op}}, transfer.Write{Key: cmp.Or(op.ResultsKey, op.Key)}
	inJob := op.Key == cli.Getenv("RAFTBOARD_KEY") && a.g.Loop == cli.Getenv("RAFTBOARD_LOOP") && a.g.Board == cli.Getenv("RAFTBOARD_BOARD")
	if inJob {
		if write.Files, err = filesLeftIn(cli.Getenv("RAFTBOARD_OUT")); err != nil {
			return err
		}
	}
	if write.Files, err = transfer.Find(paths, write.Files...); err != nil {
		return err
	}
	if len(write.Files) == 0 {
		return a.lease(ctx, "completed", op.Key, cmd)
	}
	if err := a.remote.FillGenerations(ctx, cmd); err != nil {
		return err
	}
	if write.Lease = (&boardpb.LeaseRef{Key: op.Key, Generation: op.Generation}); inJob {
		if write.Patience, err = a.patienceFor(ctx, op.Key); err != nil {
			return err
		}
	}
	op.Attachments, err = write.Upload(ctx, a.remote, a.console)
	if err == nil {
		return a.lease(ctx, "completed", op.Key, cmd)
	}
	switch refused := transfer.RefusalIn(err); {
	case inJob && errcode.RulesOutFiles(refused):
		park := &boardpb.Fail{Key: op.Key, Generation: op.Generation, Park: true, Reason: fmt.Sprintf("its files cannot be stored: %.240s", refused.Message)}
		if _, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: park}}); err != nil {
			return err
		}
		a.console.WarnOfLoss("parked %s, because another attempt could not store its files either", op.Key)
	case inJob && errcode.HoldsUpFiles(refused): // otherwise the job's exit code would cost the item an attempt
		release := &boardpb.Release{Key: op.Key, Generation: op.Generation, RetryAfterMs: (30 * time.Second).Milliseconds()}
		if _, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: release}}); err != nil {
			return err
		}
		a.console.WarnOfLoss("postponed %s without using an attempt, because its files cannot be stored now", op.Key)
	}
	return cli.Refused(err)
}

func filesLeftIn(dir string) ([]transfer.File, error) {
	if has, err := job.HasOutputs(dir); !has || err != nil {
		return nil, err
	}
	return transfer.Walk(dir, "")
}

// patienceFor lets a job wait for the store about as long as its work would take again, but well within its time limit.
func (a *app) patienceFor(ctx context.Context, key string) (time.Duration, error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return 0, err
	}
	got, read, err := b.Get(ctx, key, client.ReadOptions{})
	ranMs := read.TMs - got.GetLease().GetAcquiredTMs()
	waitMs := max(ranMs, 10_000)
	if limitMs := got.GetLease().GetTimeLimitMs(); limitMs > 0 {
		waitMs = max(1, min(waitMs, (limitMs-ranMs)/2))
	}
	return time.Duration(waitMs) * time.Millisecond, cli.Refused(err)
}
