package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client/worker/attachfile"
	"raftboard/client/worker/workpath"
	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errcode"
	"raftboard/internal/platform"
	wirepb "raftboard/transport/pb"
)

// This file downloads the input files of a job, and handles transfers that fail through no fault of the item, as when
// the store is down. Such a failure is called blameless. It postpones the item, and uses no attempt.

// HasAttachments tells whether the item or the results of its prerequisites may have files. It makes no call to the cluster.
func (l *Lease) HasAttachments() bool { return l.claimed.GetHasAttachments() }

// Download writes the item's files to dir, and those of its prerequisites' results to dir/needs/KEY, as [Board.DownloadAll]
// does. Without files it does nothing. If the credential or the job's scope lacks some of them, it fetches the others and returns ErrForbidden
// with the field "withheld". Under [Board.Work], a content that several items have is downloaded once, and copied from a cache.
//
// Return its error from a work function, or pass it to [Lease.Finish]. If the store, the cluster or a full disk is
// at fault, the item is then postponed without using up an attempt. If this disk cannot hold the names of the files,
// the item is left to other workers, which uses no attempt either.
func (l *Lease) Download(ctx context.Context, dir string, opts TransferOptions) error {
	if !l.HasAttachments() {
		return nil
	}
	// A download is not repeated: its first blameless failure postpones the item.
	const patience = 0
	waitsOutNothing := func(error) bool { return false }
	return l.moveFiles(ctx, patience, waitsOutNothing, opts, func(ctx context.Context, opts TransferOptions) (withheld error) {
		names := workpath.NamesIn(dir)
		for after := ""; ; {
			page, _, err := l.loop.b.Attachments(ctx, &wirepb.AttachmentsQuery{Item: l.Key(), After: after}, ReadOptions{})
			if err != nil {
				return err
			}
			var files []*boardpb.Attachment
			var rows []*wirepb.AttachmentsRow // rows[i] is the row that lists files[i]
			for _, row := range page.GetRows() {
				if refused := l.checkFilesInScope(row); refused != nil {
					withheld = cmp.Or(withheld, refused)
					continue
				}
				if row.Withheld && withheld == nil {
					refused := refuseFile(boardpb.Code_CODE_FORBIDDEN, "use a credential that may read that result",
						"%s needs the files of %s, which this credential does not reach", l.Key(), row.Prerequisite)
					refused.Result.Field = "withheld"
					withheld = refused
				}
				if err := checkNames(names, folderOf(row), row.Attachments); err != nil {
					return forOtherDisks(err)
				}
				for _, file := range row.Attachments {
					files, rows = append(files, file), append(rows, row)
				}
			}
			if err := eachFile(ctx, files, opts, func(ctx context.Context, i int, opts TransferOptions) error {
				return l.downloadInput(ctx, rows[i], files[i], dir, opts)
			}); err != nil {
				return err
			}
			if after = page.GetNext(); after == "" {
				return withheld
			}
		}
	})
}

// folderOf is where a job finds the files of a row among its inputs.
func folderOf(row *wirepb.AttachmentsRow) string {
	if row.Prerequisite == "" {
		return ""
	}
	return filelist.NeedsDir + "/" + row.Prerequisite
}

func (l *Lease) downloadInput(ctx context.Context, row *wirepb.AttachmentsRow, file *boardpb.Attachment, dir string, opts TransferOptions) error {
	var cache *attachfile.Cache
	if w := l.loop.worker; w != nil {
		cache = &w.cache
	}
	if row.Prerequisite == "" {
		return l.loop.b.downloadTo(ctx, row.Ref, file, dir, "", cache, opts)
	}
	below := folderOf(row)
	return l.loop.b.downloadTo(ctx, row.Ref, file, dir, below, cache,
		TransferOptions{OnProgress: func(name string, done, total int64) { opts.progress(below+"/"+name, done, total) }})
}

// timeToPostpone is how long before its time limit an attempt stops waiting for its files.
const timeToPostpone = 2 * time.Second

// moveFiles calls move again after each blameless failure, and gives up when the files have made no progress for the duration
// patience. A failure for which waitsOut returns true starts that duration anew.
func (l *Lease) moveFiles(work context.Context, patience time.Duration, waitsOut func(error) bool, opts TransferOptions, move func(context.Context, TransferOptions) error) error {
	ctx, stop := context.WithCancel(work)
	defer stop()
	var failed atomic.Bool // a try has failed, and no file has made progress since
	var movedAt atomic.Pointer[time.Time]
	movedAt.Store(new(time.Now()))
	// furthest has the most bytes that each file has reached. A repeat begins its files anew, and only bytes beyond these are
	// progress.
	furthest := map[string]int64{}
	watched := TransferOptions{OnProgress: func(name string, done, total int64) {
		// A report of 0 bytes is no movement, unless the file is empty, because a node announces a file even if its store hangs.
		if done > 0 || total == 0 {
			movedAt.Store(new(time.Now()))
		}
		if done > furthest[name] {
			furthest[name] = done
			failed.Store(false)
		}
		opts.progress(name, done, total)
	}}
	l.mu.Lock()
	left := l.untilLimit()
	l.mu.Unlock()
	if deadline, has := work.Deadline(); has {
		left = min(left, time.Until(deadline))
	}
	// Shortly before the time limit, a failing or stalled transfer is stopped, which postpones the item. One that is only
	// too slow must run into the limit and use an attempt, or its item would come back for ever.
	defer time.AfterFunc(left-min(timeToPostpone, left/4), func() {
		if failed.Load() || time.Since(*movedAt.Load()) > min(transferSilence, max(left/2, time.Second)) {
			stop()
		}
	}).Stop()

	var last error = unanswered(boardpb.Proposed_PROPOSED_NO, nil, "the files stopped moving, and the attempt's time limit is near")
	var giveUpAt time.Time
	for n := 0; ; n++ {
		switch err := move(ctx, watched); {
		case err == nil, work.Err() != nil:
			return err
		// The timer above has stopped the transfer.
		case ctx.Err() != nil:
			return blamelessError{last}
		case waitsOut(err):
			last = err
			giveUpAt = time.Now().Add(max(patience, leastPatience))
			failed.Store(true)
		// No node has been given a store, which a few more tries will not change.
		case errcode.LacksStore(resultOf(err)):
			return blamelessError{err}
		// The failure is none of those that may pass by themselves, so it is not blameless.
		case !errcode.HoldsUpFiles(resultOf(err)) && !survivable(err) && !platform.IsDiskFull(err):
			return err
		default:
			last = err
		}
		// At the first failure since the last progress, the backoff and the patience start anew.
		if !failed.Swap(true) {
			n = 0
			giveUpAt = time.Now().Add(patience)
		}
		pause := min(backoff(n, 200*time.Millisecond, 5*time.Second), time.Until(giveUpAt))
		if pause <= 0 {
			return blamelessError{last}
		}
		// A lease that has run out only by this client's clock may still be valid on the board.
		leaseIsOver := l.ownContext().Err() != nil && !l.expiredLocally()
		if leaseIsOver || l.loop.c.rest(ctx, pause) != nil {
			return blamelessError{last}
		}
	}
}

// blamelessError is a failure to move files that says nothing about their item.
type blamelessError struct{ error }

func (e blamelessError) Unwrap() error { return e.error }

// blameless tells whether an error is no fault of the item. The error of a full board counts only if moveFiles has wrapped it in a
// blamelessError, because any other write of the job can meet a full board too.
func blameless(err error) bool {
	if _, permanent := errors.AsType[permanentError](err); permanent || err == nil {
		return false
	}
	_, marked := errors.AsType[blamelessError](err)
	_, needsOtherDisk := errors.AsType[otherDiskError](err)
	heldUp := errcode.HoldsUpFiles(resultOf(err)) && !errors.Is(err, ErrLimitBoardBytes)
	return marked || needsOtherDisk || heldUp
}

// fileOutage is a time in which a board's items are postponed because of their files.
type fileOutage struct {
	mu sync.Mutex
	// since is when the outage began, and until is when its latest postponement ends.
	since, until time.Time
	// wasted is the total time of the attempts that the outage has ended.
	wasted time.Duration
}

// lasts tells whether the outage is known to go on: attempts have wasted at least leastPatience on it, and the item that it
// postponed last is still postponed.
func (o *fileOutage) lasts() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.wasted >= leastPatience && time.Now().Before(o.until)
}

// add counts an attempt that the outage has ended, and says for how long to postpone its item. The delay grows with the
// time that such attempts have taken. Otherwise the postponed items would take turns at the head of the queue,
// and the worker would never reach the items without files.
func (o *fileOutage) add(grantedAt time.Time) (delay time.Duration, begins bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	// A new outage begins if the last postponement ended more than a minute before this attempt began.
	begins = grantedAt.Sub(o.until) > time.Minute
	if begins {
		o.since, o.wasted = grantedAt, 0
	}
	o.wasted += time.Since(grantedAt)
	age := time.Since(o.since)
	byAge := min(age, 5*time.Minute)
	byWaste := min(2*o.wasted, 2*age, time.Hour)
	delay = max(2*time.Second, byAge, byWaste).Round(time.Second)
	o.until = time.Now().Add(delay)
	return delay, begins
}

// postponeIfBlameless wraps a blameless failure so that it postpones its item, unless the work function has decided otherwise.
func (w *worker) postponeIfBlameless(lease *Lease, err error) error {
	if _, postpones := errors.AsType[retryAfterError](err); postpones || !blameless(err) || errors.Is(err, ErrStopWork) {
		return err
	}
	if unfit, is := errors.AsType[otherDiskError](err); is {
		w.unfitDisk.Do(func() {
			w.report(fmt.Errorf("items whose files this disk cannot hold use no attempt; the first is %s: %w", lease.Key(), unfit))
		})
		return RetryAfter(otherDiskDelay, err)
	}
	if platform.IsDiskFull(err) {
		w.cache.Clear()
	}
	// Only a person can make room on a full board, so a worker that is meant to end by itself stops instead of waiting.
	if w.opts.UntilEmpty && errors.Is(err, ErrLimitBoardBytes) {
		return fmt.Errorf("%w: %w", ErrStopWork, err)
	}
	if w.opts.UntilEmpty && errcode.LacksStore(resultOf(err)) {
		err = noStoreError{err}
	}
	delay, begins := w.b.outage.add(lease.grantedAt)
	if begins {
		w.report(fmt.Errorf("items with files are postponed, and use no attempt: %w", err))
	}
	return RetryAfter(delay, err)
}
