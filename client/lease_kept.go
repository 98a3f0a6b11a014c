package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/attachfile"
	"raftboard/internal/worker/kept"
	wirepb "raftboard/transport/pb"
)

// A job may succeed while its output files cannot be stored. The client then keeps that output on this machine,
// and a later attempt uploads it instead of running the job again.

// KeepOptions are the options of [Lease.UploadResult] and [Lease.UploadKept].
type KeepOptions struct {
	TransferOptions
	// Kind separates programs that work on the same items, but cannot use each other's results.
	Kind string
}

// UploadResult is [Lease.UploadDir] for work that must not be done twice. It returns the argument done, with the files below dir as
// its Attachments. If the files cannot be stored, it saves dir and that argument in a private folder below TMPDIR, where
// [Lease.UploadKept] finds them for 7 days. This moves dir. The error and the attempt's progress then say where the files are.
//
// Once that folder has 1,000 outputs or 20 GiB, a worker waits for the store instead, or stops if that cannot help.
func (l *Lease) UploadResult(ctx context.Context, done Done, dir string, opts KeepOptions) (_ Done, err error) {
	isFolderFull := kept.Sweep // it removes old kept outputs, and then tells whether their folder is still full
	done.Attachments, err = l.uploadOutputs(ctx, dir, opts.TransferOptions, isFolderFull)
	if err == nil || errors.Is(err, ErrItemCancelled) {
		return done, err
	}
	if w := l.loop.worker; isFolderFull() && w != nil {
		w.stop(fmt.Errorf("%w: %s is full of output that could not be stored, so remove what you do not need there", ErrStopWork, kept.Root()))
	}
	place := l.keptAt(opts)
	out := kept.Output{Key: l.Key(), Task: l.taskHash(), BeganWallMs: l.claimed.GetWallMs(), Generation: l.Generation(),
		After: l.record(l.Context()).GetAfter(), Result: done.Result, ResultsKey: done.ResultsKey, Cites: done.Cites}
	if unkept := place.Keep(dir, out); unkept != nil {
		return done, fmt.Errorf("%w; the output could not be kept on this machine either: %v", err, unkept)
	}
	return done, l.reportKeptOutput(place, err)
}

// UploadKept stores the output that [Lease.UploadResult] has kept of an earlier attempt on this machine. Call it before the work. If
// found is true, skip the work and return the results done and err. UploadKept finds nothing if the item's input, note or
// prerequisites have changed since, or if the cluster still cannot take such files.
// If the output has hidden files that opts.Hidden does not settle, err parks the item again.
// Under [Lease.FinishOnly], the work must not run, so found is always true. If there is no output to use, err postpones the item. If
// the output's files are still refused, err parks the item again.
func (l *Lease) UploadKept(ctx context.Context, opts KeepOptions) (done Done, found bool, err error) {
	done, found, err = l.uploadKept(ctx, opts)
	if !found && l.FinishOnly() {
		return done, true, RetryAfter(0, kept.ErrNeedsJob)
	}
	return done, found, err
}

// FinishOnly tells whether the item was granted although a budget is used up, only so that its kept output can be stored. Its job
// must not run. Only a worker with WorkOptions.FinishesKept gets such a lease.
func (l *Lease) FinishOnly() bool { return l.claimed.GetFinishOnly() }

func (l *Lease) uploadKept(ctx context.Context, opts KeepOptions) (done Done, found bool, err error) {
	// A first attempt has no earlier output. Version 0 means that the key has no value. Such a key serves as a lock, under
	// which each holder does something else.
	if len(l.previous) == 0 || l.version == 0 {
		return done, false, nil
	}
	place := l.keptAt(opts)
	out, found := place.Read()
	if !found || out.Task != l.taskHash() || !l.continues(out.Generation) {
		return done, false, nil
	}
	out.Generation = l.Generation()
	// Record this attempt's generation with the output. An item lists only its last few attempts, so after a long outage the method
	// continues would no longer find the old generation.
	_ = place.Write(out)
	changed, err := l.prerequisitesChanged(ctx, out)
	// If the check fails for a passing reason, the output stays kept for a later attempt.
	if survivable(err) || ctx.Err() != nil {
		return done, true, l.reportKeptOutput(place, cmp.Or[error](context.Cause(ctx), blamelessError{err}))
	}
	if changed || err != nil { // what cannot be checked may have changed
		return done, false, nil
	}
	files, err := l.UploadDir(ctx, place.Files(), opts.TransferOptions)
	switch {
	case err == nil:
		l.logCause(errors.New("the job did not run again, because this machine had kept the output of an earlier attempt"))
		// If Remove fails, a later sweep removes the output.
		_ = place.Remove()
		return Done{Result: out.Result, ResultsKey: out.ResultsKey, Cites: out.Cites, Attachments: files}, true, nil
	// The files are refused for good, but the job may not run again either. The error below parks the item again.
	case l.FinishOnly() && isPermanent(err):
	// Only a person can settle hidden files, and the job would just make them again.
	case resultOf(err).GetField() == attachfile.FieldHidden:
	// The fault may lie with these files, and the attempt is still running, so the job can make new ones.
	case !blameless(err) && ctx.Err() == nil && l.Context().Err() == nil:
		l.logCause(fmt.Errorf("the job runs again, because its earlier output still cannot be stored: %w", err))
		return done, false, nil
	}
	return done, true, l.reportKeptOutput(place, err)
}

func (l *Lease) keptAt(opts KeepOptions) kept.Place {
	return kept.PlaceOf(l.loop.b.name, l.loop.b.Incarnation(), l.Key(), opts.Kind)
}

// reportKeptOutput adds the place of the kept output to an error. It also puts it into the attempt's progress,
// because a postponed attempt has no reason of its own.
func (l *Lease) reportKeptOutput(place kept.Place, cause error) error {
	where := fmt.Sprintf("the output is kept on %s in %s", ThisProcess().Host, place.Files())
	_ = l.Progress(where, nil) // the error says it too
	l.keepsOutput.Store(true)
	return &kept.Error{Cause: cause, Where: where}
}

// taskHash stands for what the job is given: its input, the note of a retry, and the results of its prerequisites.
func (l *Lease) taskHash() string {
	parts := []string{fmt.Sprint(cmp.Or(l.claimed.GetPostedVersion(), l.version)), l.Retried().GetNote()}
	for _, need := range l.Needs() {
		parts = append(parts, need.Key, need.ResultRef)
	}
	return kept.Hash(parts...)
}

// continues tells whether this attempt continues the work of the attempt with the given generation. It does if the item still lists
// that attempt, and has not been completed, cancelled or released by force since.
func (l *Lease) continues(generation uint64) bool {
	for _, p := range l.previous {
		switch p.EndedBy {
		case boardpb.EndedBy_ENDED_BY_COMPLETED, boardpb.EndedBy_ENDED_BY_CANCELLED, boardpb.EndedBy_ENDED_BY_FORCED:
			return false
		}
		if p.Generation == generation {
			return true
		}
	}
	return false
}

// prerequisitesChanged tells whether a kept output is outdated by changes that a grant does not show. That is so if the item now
// waits for other patterns, or if an item that it waits for has ended since the output's attempt began.
func (l *Lease) prerequisitesChanged(ctx context.Context, out kept.Output) (bool, error) {
	item, _, err := l.loop.b.Get(ctx, l.Key(), ReadOptions{})
	patterns := item.GetLease().GetAfter()
	if err != nil || !slices.Equal(patterns, out.After) {
		return true, err
	}
	for _, need := range l.Needs() {
		// This prerequisite has no reference to a result, so only the time of its end tells whether it was done again.
		if need.ResultRef == "" {
			patterns = append(patterns, need.Key)
		}
	}
	for _, pattern := range patterns {
		q := &wirepb.LeasesQuery{Pattern: pattern, Limit: 1000, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_DONE, boardpb.LeaseState_LEASE_STATE_PARKED}}
		for more := true; more; more = q.After != "" {
			page, _, err := l.loop.b.Leases(ctx, q, ReadOptions{})
			if err != nil || slices.ContainsFunc(page.Leases, func(row *wirepb.LeaseRow) bool { return row.Lease.GetEndedWallMs() > out.BeganWallMs }) {
				return true, err
			}
			q.After = page.Next
		}
	}
	return false, nil
}
