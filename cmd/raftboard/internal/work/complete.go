package work

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errcode"
)

// complete completes an item, and attaches files to its result. If a job completes its own item,
// complete also attaches the files in $RAFTBOARD_OUT, because the job's worker can no longer do that afterwards.
func (a *app) complete(ctx context.Context, op *boardpb.Complete, attach transfer.Attach) (err error) {
	cmd := &boardpb.Command{Op: &boardpb.Command_Complete{Complete: op}}
	write := transfer.Write{Key: cmp.Or(op.ResultsKey, op.Key)}
	inJob := a.isJobOf(op.Key)
	if inJob {
		// An earlier call in this job may have left its completion to the worker (see leaveToWorker). This call replaces
		// that one.
		if err := job.WithdrawCompletion(cli.Getenv("RAFTBOARD_OUT")); err != nil {
			return err
		}
		if write.Files, err = filesLeftIn(cli.Getenv("RAFTBOARD_OUT"), cmp.Or(attach.Hidden, transfer.HiddenOutput())); err != nil {
			return a.leaveToWorker(op, attach, err)
		}
	}
	if write.Files, err = transfer.Find(attach, write.Files...); err != nil {
		return err
	}
	send := func() error {
		err := a.sendCompletion(ctx, op, inJob)
		if lacksRoom := tooLarge(err) || refusedFor(err, boardpb.Code_CODE_LIMIT_BOARD_BYTES); lacksRoom && inJob {
			return a.leaveToWorker(op, attach, err)
		}
		return err
	}
	if len(write.Files) == 0 {
		return send()
	}
	if err := a.remote.FillGenerations(ctx, cmd); err != nil {
		return err
	}
	write.Lease = &boardpb.LeaseRef{Key: op.Key, Generation: op.Generation}
	if inJob {
		if write.Patience, err = a.patienceFor(ctx, op.Key); err != nil {
			return a.leaveToWorker(op, attach, err)
		}
	}
	op.Attachments, err = write.Upload(ctx, a.remote, a.console)
	if err == nil {
		return send()
	}
	refused := transfer.RefusalIn(err)
	err = cli.Refused(err)
	if inJob && isStorageProblem(refused, err) {
		return a.leaveToWorker(op, attach, err)
	}
	return err
}

// isJobOf tells whether this process belongs to the job of an item.
func (a *app) isJobOf(key string) bool {
	return key == cli.Getenv("RAFTBOARD_KEY") && a.g.Loop == cli.Getenv("RAFTBOARD_LOOP") && a.g.Board == cli.Getenv("RAFTBOARD_BOARD")
}

// isStorageProblem tells whether an upload has failed because the board cannot take the files, now or ever. The worker deals
// with that better than the job can: it can wait for longer, keep the output, or park the item.
func isStorageProblem(refused *boardpb.Result, err error) bool {
	return errcode.RulesOutFiles(refused) || errcode.HoldsUpFiles(refused) || exitcode.From(err) == exitcode.Unavailable
}

// sendCompletion completes an item. inJob says that this process belongs to the item's job. The completion then also carries
// the job's counts, such as tokens or dollars, that the board may still lack.
func (a *app) sendCompletion(ctx context.Context, op *boardpb.Complete, inJob bool) error {
	cmd := &boardpb.Command{Op: &boardpb.Command_Complete{Complete: op}}
	if inJob {
		if err := a.dropKilledSteps(ctx); err != nil {
			return err
		}
		own := &boardpb.LeaseRef{Key: op.Key, Generation: op.Generation}
		cmd.WithReport = attemptinfo.CountsReport(own, countFileOf(own).Read().Unsent())
	}
	return a.lease(ctx, "completed", op.Key, cmd)
}

// leaveToWorker hands a completion whose result or files cannot be stored to the worker. For that, it copies the files of --attach
// into $RAFTBOARD_OUT. Even if all that succeeds, it returns cause as an error, because the item is not done yet.
func (a *app) leaveToWorker(op *boardpb.Complete, attach transfer.Attach, cause error) error {
	out := cmp.Or(cli.Getenv("RAFTBOARD_OUT"), job.NoDir)
	copies, err := copyIntoOutputs(out, attach)
	if err == nil {
		err = job.LeaveCompletion(out, op, copies...)
	}
	if err == nil {
		a.console.WarnOfLoss("the worker takes over the result of %s and its files when this job ends", op.Key)
	}
	return errors.Join(cause, err)
}

// copyIntoOutputs copies the files of --attach into the directory out, except those that are there already. It returns the names
// of the copies.
func copyIntoOutputs(out string, attach transfer.Attach) (copies []string, _ error) {
	files, err := transfer.Find(attach)
	if err != nil {
		return nil, err
	}
	// The worker goes by its own --hidden, with which it could send what this call was told to skip, or drop what it was told to send.
	ofWorker := transfer.HiddenOutput()
	differs := attach.Hidden != "" && ofWorker != "" && attach.Hidden != ofWorker
	isDropped := func(f transfer.File) bool { return ofWorker.LeavesOut(f.Name) }
	if differs || slices.ContainsFunc(files, isDropped) {
		return nil, errors.New("the worker cannot take over, because it treats hidden files in another way than this call")
	}
	for _, f := range files {
		to := filepath.Join(out, f.Name)
		if cli.FromRoot(f.Path) == to {
			continue
		}
		if err := copyFile(f, to); err != nil {
			return nil, err
		}
		copies = append(copies, f.Name)
	}
	return copies, nil
}

func copyFile(f transfer.File, to string) error {
	in, err := f.Open()
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	info, err := in.Stat()
	if err = cmp.Or(err, os.MkdirAll(filepath.Dir(to), 0o777)); err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

func filesLeftIn(dir string, hidden transfer.Hidden) ([]transfer.File, error) {
	if has, err := job.HasOutputs(dir); !has || err != nil {
		return nil, err
	}
	return transfer.Walk(dir, "", hidden)
}

// patienceFor is how long a job waits for the attachment store: about as long as it would take to do the work again,
// but well within its time limit.
func (a *app) patienceFor(ctx context.Context, key string) (time.Duration, error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return 0, err
	}
	got, read, err := b.Get(ctx, key, client.ReadOptions{})
	if err != nil {
		return 0, cli.Refused(err)
	}
	ranMs := read.TMs - got.GetLease().GetAcquiredTMs()
	waitMs := max(ranMs, 10_000)
	if limitMs := got.GetLease().GetTimeLimitMs(); limitMs > 0 {
		waitMs = max(1, min(waitMs, (limitMs-ranMs)/2))
	}
	return time.Duration(waitMs) * time.Millisecond, nil
}
