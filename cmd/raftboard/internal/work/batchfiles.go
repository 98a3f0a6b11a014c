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
	"sync/atomic"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/internal/concurrent"
)

// subdirOf names the directories of an item within those of its batch. A key would not do, because one can lie below another.
func subdirOf(lease *client.Lease) string {
	const longestName = 255
	handle := handleOf(lease).String()
	return handle[max(0, len(handle)-longestName):]
}

func (w *workRun) filesInBatch(dirs *job.Dirs, lease *client.Lease) jobFiles {
	f, name := w.filesOf(dirs, lease), subdirOf(lease)
	f.in, f.out = filepath.Join(f.in, name), filepath.Join(f.out, name)
	return f
}

// moveEach transfers the files of some items, and sets their errors. Once the store has failed one, the rest do not wait for it again.
func (w *workRun) moveEach(ctx context.Context, items []*client.ItemResult, move func(context.Context, *client.ItemResult) error) {
	const itemsAtOnce = 4
	var outage atomic.Pointer[error]
	_ = concurrent.Each(len(items), itemsAtOnce, func(i int) error {
		item := items[i]
		moving, stop := context.WithCancelCause(item.Lease.Context())
		defer stop(nil)
		defer context.AfterFunc(ctx, func() { stop(context.Cause(ctx)) })()
		if err := outage.Load(); err != nil && item.Err == nil {
			item.Err = *err
		} else if item.Err = move(moving, item); errors.Is(item.Err, client.ErrStoreUnavailable) || errors.Is(item.Err, client.ErrLimitAttachments) {
			outage.Store(&item.Err)
		}
		return nil
	})
}

// fetchBatch makes directories only for items with files, because one directory costs more than a whole item without them.
func (w *workRun) fetchBatch(ctx context.Context, dirs *job.Dirs, results []client.ItemResult) {
	var items []*client.ItemResult
	for i := range results {
		if results[i].Lease.HasAttachments() {
			items = append(items, &results[i])
		}
	}
	w.moveEach(ctx, items, func(ctx context.Context, item *client.ItemResult) error {
		f := w.filesInBatch(dirs, item.Lease)
		if err := cmp.Or(os.Mkdir(f.in, 0o700), os.Mkdir(f.out, 0o700)); err != nil {
			f.noDirs = cmp.Or(f.noDirs, fmt.Errorf("%w: %w", job.ErrNoDirs, err))
		}
		return f.fetch(ctx)
	})
}

// storeBatch uploads the outputs. If there are any, it completes each item as soon as it can, or a slow upload would
// hold up the others and could take them past the time limit.
func (w *workRun) storeBatch(dirs *job.Dirs, results []client.ItemResult) {
	has, replaced := job.HasOutputs(dirs.Out())
	if !has && replaced == nil {
		return
	}
	var plain, withFiles []*client.ItemResult
	owned := map[string]bool{}
	for i := range results {
		item := &results[i]
		owned[subdirOf(item.Lease)] = true
		if replaced != nil {
			item.Err = cmp.Or(item.Err, replaced)
		} else if has, err := job.HasOutputs(w.filesInBatch(dirs, item.Lease).out); has || err != nil {
			withFiles = append(withFiles, item)
		} else if item.Err == nil {
			plain = append(plain, item)
		}
	}
	strays := slices.DeleteFunc(job.ListFiles(dirs.Out()), func(file job.File) bool {
		subdir, _, _ := strings.Cut(file.Name, "/")
		return owned[subdir]
	})
	if len(strays) > 0 {
		w.filesOf(dirs, results[0].Lease).warn(`these files belong to no item, and were not attached: %s. `+
			`Put an item's files into $RAFTBOARD_OUT/LEASE, where LEASE is the "lease" of its line`, fileNames(strays))
	}
	if len(withFiles) == 0 {
		return
	}
	complete := func(item *client.ItemResult) error {
		if item.Err == nil {
			_, _ = item.Lease.CompleteAfter(w.aborted, nil, item.Done, nil) // after a refusal, WorkBatch tries again and deals with it
		}
		return item.Err
	}
	const completionsAtOnce = 32
	_ = concurrent.Each(len(plain), completionsAtOnce, func(i int) error { return complete(plain[i]) })
	w.moveEach(w.aborted, withFiles, func(ctx context.Context, item *client.ItemResult) error {
		item.Done.Attachments, item.Err = w.filesInBatch(dirs, item.Lease).store(ctx, item.Err)
		return complete(item)
	})
}
