package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client"
	"raftboard/client/worker/kept"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/concurrent"
	"raftboard/internal/errcode"
)

// This file moves the attachments of a batch: it downloads each item's inputs before the command, and uploads its
// outputs afterwards. A batch is several items that one run of the user's command handles. Each item has a subdirectory of its own in
// the batch's RAFTBOARD_IN and RAFTBOARD_OUT.

// subdirOf names an item's subdirectory after its lease. The key would not do, because one key can lie below another.
func subdirOf(lease *client.Lease) string {
	const longestName = 255
	handle := handleOf(lease).String()
	return handle[max(0, len(handle)-longestName):]
}

func (w *workRun) filesInBatch(dirs *job.Dirs, lease *client.Lease) jobFiles {
	f, name := w.filesOf(dirs, lease), subdirOf(lease)
	f.inBatch = true
	f.in, f.out = filepath.Join(f.in, name), filepath.Join(f.out, name)
	return f
}

// moveEach transfers the files of some items, and sets their errors. Once the attachment store has failed for one item,
// the rest do not wait for it again: they get a context that has ended, with that failure as its cause.
func moveEach(ctx context.Context, items []*client.ItemResult, move func(context.Context, *client.ItemResult) error) {
	const itemsAtOnce = 4
	outage, declareOutage := context.WithCancelCause(ctx)
	defer declareOutage(nil)
	_ = concurrent.Each(len(items), itemsAtOnce, func(i int) error {
		item := items[i]
		itemCtx := ctx // not outage, because an outage must not abort the transfers that are under way
		if outage.Err() != nil {
			itemCtx = outage
		}
		item.Err = move(itemCtx, item)
		if cause := item.Err; errcode.HoldsUpFiles(transfer.RefusalIn(cause)) {
			if own, is := errors.AsType[*kept.Error](cause); is {
				cause = own.Cause
			}
			declareOutage(cause)
		}
		return nil
	})
}

// storeKeptOfBatch ends the items for which this machine has kept output from an earlier attempt, by uploading that
// output. It moves the other items to the front of results, and returns them.
func (w *workRun) storeKeptOfBatch(dirs *job.Dirs, results []client.ItemResult) []client.ItemResult {
	var tried []*client.ItemResult
	for i := range results {
		if mayHaveKeptOutput(results[i].Lease) {
			tried = append(tried, &results[i])
		} else {
			_, _, _ = w.filesOf(dirs, results[i].Lease).storeKept(w.aborted) // it only says how to keep a result that is refused
		}
	}
	if len(tried) == 0 {
		return results
	}
	began := time.Now()
	var hadOutput sync.Map // by lease
	moveEach(w.aborted, tried, func(ctx context.Context, item *client.ItemResult) error {
		var found bool
		if item.Done, found, item.Err = w.filesInBatch(dirs, item.Lease).storeKept(ctx); found {
			hadOutput.Store(item.Lease, true)
			return w.completeNow(item)
		}
		return nil
	})
	var fresh, ended []client.ItemResult
	for _, item := range results {
		if _, found := hadOutput.Load(item.Lease); found || item.Err != nil {
			ended = append(ended, item)
			continue
		}
		if w.timeLimit > 0 && time.Since(began) > batchGrace/4 { // the command might not get its time
			item.Err = errNoTimeLeft()
		}
		fresh = append(fresh, item)
	}
	copy(results, slices.Concat(fresh, ended))
	return results[:len(fresh)]
}

func errNoTimeLeft() error {
	return client.RetryAfter(0, errors.New("the files of another item took the time of the batch"))
}

// completeNow completes an item without waiting for the rest of its batch, unless the item has failed. It returns the item's error.
func (w *workRun) completeNow(item *client.ItemResult) error {
	if item.Err == nil {
		_, _ = item.Lease.CompleteAfter(w.aborted, nil, item.Done, nil) // after a refusal, WorkBatch tries again and deals with it
	}
	return item.Err
}

// fetchBatch downloads the inputs. It makes directories only for items with files, because making a directory takes
// longer than all the rest of an item without files.
func (w *workRun) fetchBatch(ctx context.Context, dirs *job.Dirs, results []client.ItemResult) {
	var items []*client.ItemResult
	for i := range results {
		if results[i].Err == nil && results[i].Lease.HasAttachments() {
			items = append(items, &results[i])
		}
	}
	began := time.Now()
	var failed atomic.Bool
	// Once a failed transfer has taken much of the time, the other items do better in a new batch.
	late := func() bool { return w.timeLimit > 0 && failed.Load() && time.Since(began) > w.timeLimit/10 }
	postponed := errNoTimeLeft()
	moveEach(ctx, items, func(ctx context.Context, item *client.ItemResult) error {
		if late() {
			return postponed
		}
		ctx, stop := withLease(ctx, item.Lease)
		defer stop()
		if w.timeLimit > 0 { // the batch's time limit ends before the lease's, and the download must respect it
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadlineCause(ctx, began.Add(w.timeLimit), fmt.Errorf("%w of %v", client.ErrTimeLimit, w.timeLimit))
			defer cancel()
		}
		f := w.filesInBatch(dirs, item.Lease)
		if err := cmp.Or(os.Mkdir(f.in, 0o700), os.Mkdir(f.out, 0o700)); err != nil {
			f.noDirs = cmp.Or(f.noDirs, fmt.Errorf("%w: %w", job.ErrNoDirs, err))
		}
		err := f.fetch(ctx)
		if err != nil {
			failed.Store(true)
		}
		return err
	})
	if late() {
		for i := range results {
			results[i].Err = cmp.Or(results[i].Err, postponed)
		}
	}
}

// storeBatch uploads the outputs. If there are any, it completes each item as soon as it can, or a slow upload would
// hold up the others and could take them past the time limit.
func (w *workRun) storeBatch(dirs *job.Dirs, results []client.ItemResult) {
	hasOutputs, dirErr := job.HasOutputs(dirs.Out())
	if !hasOutputs && dirErr == nil {
		return
	}
	if hasOutputs {
		if dirErr = checkStrays(job.ListOutputs(dirs.Out(), w.runner.Hidden), results); dirErr != nil {
			dirErr = client.Permanent(fmt.Errorf("the batch's outputs are not stored, and %s: %w", w.keepBatch(dirs, results), dirErr))
		}
	}
	// The items fail with this error below. It is also printed, because an item that the command has completed itself can no longer
	// fail.
	if dirErr != nil {
		w.filesOf(dirs, results[0].Lease).warn("%v", dirErr)
	}
	var plain, withFiles []*client.ItemResult
	for i := range results {
		if item := &results[i]; dirErr != nil {
			item.Err = cmp.Or(item.Err, dirErr)
		} else if has, err := job.HasOutputs(w.filesInBatch(dirs, item.Lease).out); has || err != nil {
			withFiles = append(withFiles, item)
		} else if item.Err == nil {
			plain = append(plain, item)
		}
	}
	if len(withFiles) == 0 {
		return
	}
	const completionsAtOnce = 32
	_ = concurrent.Each(len(plain), completionsAtOnce, func(i int) error { return w.completeNow(plain[i]) })
	moveEach(w.aborted, withFiles, func(ctx context.Context, item *client.ItemResult) error {
		files := w.filesInBatch(dirs, item.Lease)
		isCommandsFault := item.Err != nil && ctx.Err() == nil // once ctx has ended, the error may have another cause
		item.Done, item.Err = files.store(ctx, item.Done, item.Err, isCommandsFault)
		return w.completeNow(item)
	})
}

// keepBatch saves the results and all files of a batch for a person, and says where.
func (w *workRun) keepBatch(dirs *job.Dirs, results []client.ItemResult) (where string) {
	var lines []byte
	for _, item := range results {
		if item.Err == nil {
			lines = fmt.Appendf(lines, `{"key":%s,"result":%s}`+"\n", render.AppendString(nil, item.Lease.Key()), item.Done.Result)
		}
	}
	first := results[0].Lease
	where, _ = w.filesOf(dirs, first).keepUnstored(fmt.Sprint("batch in generation ", first.Generation()), lines)
	return where
}

// checkStrays refuses files outside the directories of the items. Nobody can tell whose files they are, so any item's result may be
// incomplete.
func checkStrays(outputs []job.File, results []client.ItemResult) error {
	owned := map[string]bool{}
	for _, item := range results {
		owned[subdirOf(item.Lease)] = true
	}
	strays := slices.DeleteFunc(outputs, func(file job.File) bool {
		subdir, _, _ := strings.Cut(file.Name, "/")
		return owned[subdir]
	})
	if len(strays) == 0 {
		return nil
	}
	return fmt.Errorf(`put an item's files into $RAFTBOARD_OUT/LEASE, where LEASE is the "lease" of its line; these belong to no item: %s`, fileNames(strays))
}
