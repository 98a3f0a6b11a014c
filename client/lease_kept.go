package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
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

// UploadResult is [Lease.UploadDir] for work that must not be done twice. It returns done with the files below dir as its
// Attachments. If they cannot be stored, it moves dir and done to a private folder below TMPDIR, where [Lease.UploadKept]
// finds them for 7 days. The error and the attempt's progress then say where they are.
//
// Once that folder has 1,000 outputs or 20 GiB, a worker waits for the store instead, or stops if that cannot help.
func (l *Lease) UploadResult(ctx context.Context, done Done, dir string, opts KeepOptions) (_ Done, err error) {
	if done.Attachments, err = l.uploadOutputs(ctx, dir, opts.TransferOptions, kept.Sweep); err == nil || errors.Is(err, ErrItemCancelled) {
		return done, err
	}
	if w := l.loop.worker; kept.Sweep() && w != nil {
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

// UploadKept stores what [Lease.UploadResult] has kept of an earlier attempt on this machine. Call it before the work,
// and if found is true, return done and err in place of doing it. It finds nothing if the item's input, note or
// prerequisites have changed since, or if the cluster still cannot take such files.
// If it finds nothing under [Lease.FinishOnly], found is true too, and err postpones the item, or parks it again
// if its files are still refused.
func (l *Lease) UploadKept(ctx context.Context, opts KeepOptions) (done Done, found bool, err error) {
	done, found, err = l.uploadKept(ctx, opts)
	if !found && l.FinishOnly() {
		return done, true, RetryAfter(0, kept.ErrNeedsJob)
	}
	return done, found, err
}

// FinishOnly tells that the item was granted past a budget so that its finished work is stored, and that its job must
// not run. Only a worker with WorkOptions.FinishesKept gets such a lease.
func (l *Lease) FinishOnly() bool { return l.claimed.GetFinishOnly() }

func (l *Lease) uploadKept(ctx context.Context, opts KeepOptions) (done Done, found bool, err error) {
	if len(l.previous) == 0 || l.version == 0 { // under a key that serves as a lock, each holder does something else
		return done, false, nil
	}
	place := l.keptAt(opts)
	out, found := place.Read()
	if !found || out.Task != l.taskHash() || !l.continues(out.Generation) {
		return done, false, nil
	}
	out.Generation = l.Generation()
	// An item lists only its last few attempts. With the old generation, continues would fail after a long outage.
	_ = place.Write(out)
	if changed, err := l.prerequisitesChanged(ctx, out); survivable(err) || ctx.Err() != nil {
		return done, true, l.reportKeptOutput(place, cmp.Or[error](context.Cause(ctx), blamelessError{err}))
	} else if changed || err != nil { // what cannot be checked may have changed
		return done, false, nil
	}
	files, err := l.UploadDir(ctx, place.Files(), opts.TransferOptions)
	switch {
	case err == nil:
		l.logCause(errors.New("the job did not run again, because this machine had kept the output of an earlier attempt"))
		_ = place.Remove() // a sweep tries again
		return Done{Result: out.Result, ResultsKey: out.ResultsKey, Cites: out.Cites, Attachments: files}, true, nil
	case l.FinishOnly() && isPermanent(err): // the job cannot run in its place, so the item is parked again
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

// continues tells whether the item lists the attempt of this generation, and has not been completed, cancelled or
// released by force since.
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

// prerequisitesChanged tells whether an output is outdated by changes that a grant does not show.
func (l *Lease) prerequisitesChanged(ctx context.Context, out kept.Output) (bool, error) {
	item, _, err := l.loop.b.Get(ctx, l.Key(), ReadOptions{})
	patterns := item.GetLease().GetAfter()
	if err != nil || !slices.Equal(patterns, out.After) {
		return true, err
	}
	for _, need := range l.Needs() {
		if need.ResultRef == "" { // only its time tells that it was done again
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
