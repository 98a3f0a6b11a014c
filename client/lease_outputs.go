package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errcode"
)

// leastPatience is how long even the output of a short job waits for the store.
const leastPatience = 10 * time.Second

// UploadDir is [Board.UploadDir] for the files of a result; put them into Done.Attachments. If the upload fails, it tries again:
//   - While the store is down or the board has no room, it tries for as long as the attempt had run before. It tries for at least
//     10 s, unless other attempts have just waited in vain.
//   - Under [Board.Work], it waits for as long as the cluster is down.
//   - Under [Board.Work] without UntilEmpty, it also waits until the cluster has a store.
//
// Its error postpones the item, as that of [Lease.Download] does. The error is Permanent if the cluster cannot take such files,
// because the job would then run again and again in vain. With [Lease.UploadResult], the finished work survives in both cases.
func (l *Lease) UploadDir(ctx context.Context, dir string, opts TransferOptions) ([]*boardpb.Attachment, error) {
	return l.uploadOutputs(ctx, dir, opts, func() bool { return false })
}

// uploadOutputs is UploadDir. While cannotKeep returns true, this machine has no room to keep the output, so it waits for the store.
func (l *Lease) uploadOutputs(ctx context.Context, dir string, opts TransferOptions, cannotKeep func() bool) ([]*boardpb.Attachment, error) {
	found, files, err := listFiles(dir, opts.Hidden)
	if err == nil && len(files) > 0 {
		l.hasOutputs.Store(true)
		ctx, stop := l.FinishContext(ctx)
		defer stop()
		wait := &outputWait{lease: l, cannotKeep: cannotKeep}
		patience := time.Since(l.grantedAt)
		if !l.loop.b.outage.lasts() { // no other attempts have just waited in vain
			patience = max(patience, leastPatience)
		}
		err = l.moveFiles(ctx, patience, wait.goesOn, opts, func(ctx context.Context, opts TransferOptions) error {
			err := l.loop.b.checkFileSizes(ctx, files)
			wait.clusterDown = survivable(err)
			if err != nil {
				return err
			}
			return l.loop.b.uploadListed(ctx, found, files, opts)
		})
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err)
		} else if l.expiredLocally() {
			// The lease has run out by this client's clock, so ask the board whether it still holds. The caller must learn of a loss
			// now, while it can keep the files. After a refused completion, they would be gone.
			err = lossIn(l.renewAlone(ctx))
		}
	}
	if err != nil && errcode.RulesOutFiles(resultOf(err)) {
		return nil, Permanent(err)
	} else if err != nil {
		return nil, err
	}
	return files, nil
}

// outputWait decides whether a finished job goes on waiting to upload its files. It waits as long as the worker's
// next job could not store its files either, so that no more work is wasted.
type outputWait struct {
	lease             *Lease
	cannotKeep        func() bool
	clusterDown, told bool
}

func (o *outputWait) goesOn(err error) (waits bool) {
	w, refused := o.lease.loop.worker, resultOf(err)
	switch {
	// Without a worker, or with one that is stopping, there is no next job to hold back.
	case w == nil || w.claiming.Err() != nil:
	// The cluster is down, or has the wrong store. Even a worker with UntilEmpty waits, because it must survive a move of the store.
	case o.clusterDown, errcode.HasWrongStore(refused):
		waits = true
	case errcode.LacksStore(refused):
		waits = !w.opts.UntilEmpty
	// The store is down or the board is full. The job waits only if this machine cannot keep its output. With UntilEmpty, it waits
	// only for the store.
	case errcode.HoldsUpFiles(refused):
		waits = (!w.opts.UntilEmpty || errors.Is(err, ErrStoreUnavailable)) && o.cannotKeep()
	}
	if waits && !o.told {
		o.told = true
		err = fmt.Errorf("the job of %s has succeeded, and the worker waits until its files can be stored: %w", o.lease.Key(), err)
		o.lease.logCause(err)
		w.report(err)
	}
	return waits
}

// UploadFailed stores the files below dir as those of a failed attempt, in place of an earlier attempt's. They stay as long as
// the item does, under the ref KEY@failed. It also works after the attempt has ended.
func (l *Lease) UploadFailed(ctx context.Context, dir string, opts TransferOptions) error {
	files, err := l.loop.b.UploadDir(ctx, dir, opts)
	if len(files) > 0 {
		op := &boardpb.Review{Key: l.Key(), Generation: l.Generation(), FailedFiles: files}
		_, err = l.loop.b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Review{Review: op}})
	}
	return err
}
