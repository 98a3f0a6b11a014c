package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"raftboard/client/worker/attachfile"
	"raftboard/client/worker/kept"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A job may succeed while its result or its files cannot be stored. The client then keeps that output on this machine,
// and a later attempt uploads it instead of running the job again.

// KeepOptions are the options of [Lease.UploadResult] and [Lease.UploadKept].
type KeepOptions struct {
	TransferOptions
	// Kind separates programs that work on the same items, but cannot use each other's results. Only [Lease.UploadKept] with
	// the same Kind finds an output that has one.
	Kind string
	// Command, if set, is the job's command line. A result that was refused is stored only for the command that has made it, because
	// another one may be its correction. If that result still cannot be stored, its item is parked again, and the job does not run.
	Command string
	// Settle, if set, makes the result of a kept output, such as one with a Draft. It may add files to dir. Its error must be
	// Permanent if it is about the output.
	Settle func(ctx context.Context, done Done, dir string) (Done, error)
}

// outputSource is what a lease must remember in order to keep its output, should the board refuse the completion.
type outputSource struct {
	opts    KeepOptions
	dir     string // from which the files were uploaded, if any
	wasKept bool   // an earlier attempt has made the output
}

// ofWork are the options under which Work keeps the results of a function that does not look for kept output itself.
func ofWork() KeepOptions { return KeepOptions{Kind: "Board.Work"} }

// forWorker returns the options under which the next attempt looks for an output. Its worker does that, unless the function does.
func (l *Lease) forWorker(opts KeepOptions) KeepOptions {
	source, w := l.output.Load(), l.loop.worker
	functionLooks := source != nil && source.opts.Kind != ofWork().Kind
	workerLooks := w != nil && !w.opts.FinishesKept && !functionLooks
	if workerLooks && opts.Kind == "" {
		opts.Kind = ofWork().Kind
	}
	return opts
}

// UploadResult is [Lease.UploadDir] for work that must not be done twice. It returns the argument done, with the files below dir as
// its Attachments. If the files cannot be stored, it saves dir and that argument in a private folder below TMPDIR, where the next
// attempt's worker or [Lease.UploadKept] finds them. This moves dir. The error and the attempt's progress then say where the files are.
// Make it the job's last call, because that attempt completes the item with them, and does not run the job.
//
// Once that folder has 1,000 outputs or 20 GiB, a worker waits for the store instead, or stops if that cannot help.
func (l *Lease) UploadResult(ctx context.Context, done Done, dir string, opts KeepOptions) (_ Done, err error) {
	opts = l.forWorker(opts)
	l.output.Store(&outputSource{opts: opts, dir: dir})
	done.Attachments, err = l.uploadOutputs(ctx, dir, opts.TransferOptions, kept.IsFull)
	if err == nil || errors.Is(err, ErrItemCancelled) {
		return done, err
	}
	return done, l.Keep(done, dir, opts, err)
}

// Keep saves done and the directory dir, which may be "", as [Lease.UploadResult] does after a failed upload. cause says why they
// cannot be stored. Keep returns it, with the place of the output in front. It saves nothing if the item has been erased or removed.
func (l *Lease) Keep(done Done, dir string, opts KeepOptions, cause error) error {
	record, isGone := l.recordOrAbsence(context.WithoutCancel(l.ownContext()))
	if isGone {
		return cause
	}
	if w := l.loop.worker; w != nil {
		w.stopIfKeptIsFull()
	}
	place := l.keptAt(l.forWorker(opts))
	out := kept.Output{Key: l.Key(), Task: l.taskHash(), BeganWallMs: l.claimed.GetWallMs(), Generation: l.Generation(),
		After: record.GetAfter(), Command: kept.Hash(opts.Command), Hidden: opts.Hidden}
	if refused := resultOf(cause); refused.GetCode() == boardpb.Code_CODE_TOO_LARGE {
		isAboutResult := len(done.Result) > 0 && refused.GetGot() == uint64(len(done.Result)) // the refusal of a file may name no size
		out.TooLarge = done.Draft == nil && isAboutResult
	}
	out = withDone(out, done)
	if unkept := place.Keep(dir, out); unkept != nil {
		return fmt.Errorf("%w; the output could not be kept on this machine either: %v", cause, unkept)
	}
	return l.reportKeptOutput(place, cause)
}

// stopIfKeptIsFull sees to it that no more jobs are paid for whose output could not be kept.
func (w *worker) stopIfKeptIsFull() {
	if kept.IsFull() {
		w.stop(fmt.Errorf("%w: %s is full of output that could not be stored, so remove what you do not need there", ErrStopWork, kept.Root()))
	}
}

func withDone(out kept.Output, done Done) kept.Output {
	if out.TooLarge && done.Printed != nil { // a later worker may make a file of it
		done.Result, done.Draft = nil, done.Printed
	}
	out.Result, out.ResultsKey, out.Cites = done.Result, done.ResultsKey, done.Cites
	out.Draft, out.FromStdout, out.Attachments = done.Draft, done.FromStdout, done.Attachments
	return out
}

func doneOf(out kept.Output) Done {
	return Done{Result: out.Result, ResultsKey: out.ResultsKey, Cites: out.Cites, Draft: out.Draft, FromStdout: out.FromStdout, Attachments: out.Attachments}
}

// keepRefused is Keep for a completion that the board has refused.
func (l *Lease) keepRefused(done Done, cause error) error {
	source := l.output.Load()
	switch {
	case source == nil && l.loop.worker == nil: // the caller of Finish still has the result, and no later attempt would look for it
		return cause
	case source == nil:
		return l.Keep(done, "", ofWork(), cause)
	// The board drops uploads that no record names, so the files themselves are kept if they are still there.
	case holdsAll(source.dir, done.Attachments):
		done.Attachments = nil
		return l.Keep(done, source.dir, source.opts, cause)
	}
	return l.Keep(done, "", source.opts, cause)
}

func holdsAll(dir string, files []*boardpb.Attachment) bool {
	isGone := func(file *boardpb.Attachment) bool {
		info, err := os.Stat(filepath.Join(dir, file.Name))
		return err != nil || uint64(info.Size()) != file.Size
	}
	return dir != "" && len(files) > 0 && !slices.ContainsFunc(files, isGone)
}

// dropUsedOutput removes the kept output with which an attempt has ended, unless it had to be kept again.
func (l *Lease) dropUsedOutput() {
	if source := l.output.Load(); source != nil && source.wasKept && !l.keepsOutput.Load() {
		l.dropEarlierOutput()
	}
}

// dropEarlierOutput removes the output that this machine has kept of an earlier attempt, if the job has looked for one.
func (l *Lease) dropEarlierOutput() {
	if place := l.keptEarlier.Load(); place != nil {
		_ = place.Remove() // one that stays is outdated by the item's completion
	}
}

// keptResult is UploadKept for a function that does not call that itself.
func (w *worker) keptResult(ctx context.Context, lease *Lease) (done Done, found bool, err error) {
	if w.opts.FinishesKept {
		return done, false, nil
	}
	return lease.uploadKept(ctx, ofWork())
}

// UploadKept stores the output that [Lease.UploadResult] has kept of an earlier attempt on this machine. Call it before the work. If
// found is true, skip the work and return the results done and err. UploadKept finds nothing if the item's input, note or
// prerequisites have changed since, or if the cluster still cannot take it.
// If the output has hidden files that opts.Hidden does not settle, err parks the item again.
// Under [Lease.FinishOnly], the work must not run, so found is always true. If there is no output to use, err postpones the item. If
// the output's files are still refused, err parks the item again.
func (l *Lease) UploadKept(ctx context.Context, opts KeepOptions) (done Done, found bool, err error) {
	l.output.Store(&outputSource{opts: opts})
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
	l.keptEarlier.Store(&place)
	out, found := place.Read()
	if !found || out.Task != l.taskHash() || !l.continues(out.Generation) {
		return done, false, nil
	}
	if wasRefused := out.Draft != nil || out.TooLarge; wasRefused && out.Command != kept.Hash(opts.Command) {
		l.logCause(errors.New("the job runs again, because its kept output is from another command line"))
		return done, false, nil
	}
	isByWorker := opts.Kind == ofWork().Kind
	if isByWorker {
		opts.Hidden = out.Hidden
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
	var files []*boardpb.Attachment
	done, err = l.resultOfKept(ctx, place, out, opts)
	lacksResult := isPermanent(err)
	if err == nil {
		files, err = l.UploadDir(ctx, place.Files(), opts.TransferOptions)
	}
	switch {
	case err == nil:
		l.logCause(errors.New("the job did not run again, because this machine had kept the output of an earlier attempt"))
		l.output.Store(&outputSource{opts: opts, dir: place.Files(), wasKept: true})
		done.Attachments = append(done.Attachments, files...)
		return done, true, nil
	// The same command would only be paid for making the same.
	case lacksResult && opts.Command != "" && out.Command == kept.Hash(opts.Command):
		err = fmt.Errorf("%w: %w", kept.ErrNotRunAgain, err)
	// The output is refused for good, but the job may not run again either. The error below parks the item again.
	case l.FinishOnly() && isPermanent(err):
	// Only a person can settle hidden files, and the job would just make them again. But a worker learns of that choice only by
	// running the job.
	case resultOf(err).GetField() == attachfile.FieldHidden && !isByWorker:
	// The fault may lie with this output, and the attempt is still running, so the job can make a new one.
	case !blameless(err) && ctx.Err() == nil && l.ownContext().Err() == nil:
		l.logCause(fmt.Errorf("the job runs again, because its earlier output still cannot be stored: %w", err))
		return Done{}, false, nil
	}
	return Done{}, true, l.reportKeptOutput(place, err)
}

// resultOfKept returns the result of a kept output. The error is Permanent if there is still none that the board takes.
func (l *Lease) resultOfKept(ctx context.Context, place kept.Place, out kept.Output, opts KeepOptions) (done Done, err error) {
	done = doneOf(out)
	if opts.Settle != nil {
		if done, err = opts.Settle(ctx, done, place.Files()); err == nil {
			err = place.Keep(place.Files(), withDone(out, done))
		}
	}
	if err == nil && done.Draft != nil {
		return done, Permanent(errors.New("this worker cannot make a result of it"))
	}
	// A program may keep a note of its own as the result, so only a size that the board has refused is checked.
	if err == nil && out.TooLarge {
		err = l.CheckResult(ctx, done)
	}
	if survivable(err) {
		err = blamelessError{err}
	}
	return done, err
}

func (l *Lease) keptAt(opts KeepOptions) kept.Place {
	return kept.PlaceOf(l.loop.b.name, l.loop.b.Incarnation(), l.Key(), opts.Kind)
}

// reportKeptOutput adds the place of the kept output to an error. It also puts it into the attempt's progress,
// because a postponed attempt has no reason of its own.
func (l *Lease) reportKeptOutput(place kept.Place, cause error) error {
	where := place.Where(ThisProcess().Host)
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
// that attempt, and has not been completed, cancelled, released by force or taken back to an earlier step since.
func (l *Lease) continues(generation uint64) bool {
	for _, p := range l.previous {
		switch p.EndedBy {
		case boardpb.EndedBy_ENDED_BY_COMPLETED, boardpb.EndedBy_ENDED_BY_CANCELLED, boardpb.EndedBy_ENDED_BY_FORCED:
			return false
		}
		if p.Generation == generation {
			return !p.Forgotten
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
