package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"raftboard/client"
	"raftboard/client/worker/kept"
	"raftboard/client/worker/workerlimit"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/nextstep"
)

// This file ends the attempt of `raftboard run` once its command has ended, and says what became of the item.

// endedChild is a command of run that is no longer running.
type endedChild struct {
	name   string // of its program
	ending error  // nil if it has exited with 0
	files  jobFiles
	relay  *job.Relay
}

// exitedUnfinished tells whether the command has exited with 0 without ending its attempt, although --require-finish asks for
// that. It may read the item from the board.
func (c endedChild) exitedUnfinished(ctx context.Context, f *runFlags) bool {
	return c.ending == nil && f.requireFinish && !endedItself(ctx, c.files.lease)
}

// settlesItself tells whether it is up to the command, and not to run, to complete the item. It may read the item from the
// board.
func (c endedChild) settlesItself(ctx context.Context, f *runFlags) bool {
	return f.requireFinish || isAgentHost(c.name) && endedItself(ctx, c.files.lease)
}

// finishChild deals with what a command has left behind, and ends its attempt.
func (a *app) finishChild(ctx context.Context, f *runFlags, c endedChild) error {
	files, lease, ending := c.files, c.files.lease, c.ending
	_, exitedBadly := errors.AsType[*job.ExitError](ending)
	// If the user's login has gone meanwhile, the command has probably failed for that reason. So release the item instead of failing it.
	loginGone := a.g.CheckLogin()
	if loginGone != nil && (exitedBadly || c.exitedUnfinished(ctx, f)) {
		return errors.Join(loginGone, a.finish(f, lease, client.ErrStopWork))
	}
	// A command that could not store its files has left its completion to this process, and may have failed for that alone.
	_, leftCompletion, intact := job.LeftCompletion(files.out)
	failureExcused := intact && commandFailed(ending)
	didItsWork := ending == nil || failureExcused
	if leftCompletion && didItsWork && !endedItself(ctx, lease) {
		done, err := files.outcome(client.Done{}, ending)
		failed := err != nil
		done, err = files.store(ctx, done, err, failed)
		return a.finishStored(ctx, f, lease, done, err)
	}
	// If the command did not end well, or has to complete the item itself, run stores no result. files.store then only deals with
	// the files that the command has left. It returns failure unchanged, unless it has something to say about those files.
	if ending != nil || c.settlesItself(ctx, f) {
		failure := cmp.Or[error](ending, &job.UnfinishedError{})
		_, noted := files.store(ctx, client.Done{}, failure, commandFailed(failure))
		if noted != failure {
			files.warn("%v", noted)
		}
	}
	return a.finishByEnding(ctx, f, c)
}

// finishByEnding completes, fails or releases the item, depending on how the command has ended.
func (a *app) finishByEnding(ctx context.Context, f *runFlags, c endedChild) error {
	lease, ending := c.files.lease, c.ending
	exit, exitedBadly := errors.AsType[*job.ExitError](ending)
	exited := ending == nil || exitedBadly
	switch {
	case afterWait(ending) != nil: // step --wait-for or --sleep has ended the command, and has printed why
		return cmp.Or[error](a.finish(f, lease, afterWait(ending)), &exitcode.Silent{Status: exitcode.State})
	case exited && c.settlesItself(ctx, f):
		return a.requireFinish(ctx, f, c.files, exit)
	case ending == nil:
		if lost := c.relay.Unwritten(); lost != nil {
			return errors.Join(lost, a.finish(f, lease, lost))
		}
		return a.finishWell(ctx, f, c.files)
	case errors.Is(ending, client.ErrLost):
		return a.finish(f, lease, ending)
	case errors.Is(ending, context.Canceled):
		a.releaseInterrupted(f, lease, ending)
		return ctx.Err()
	case exitedBadly:
		if err := a.finish(f, lease, c.files.afterPermanent(ctx, afterRefusedChild(c.files.in, exit))); err != nil {
			return err
		}
		return &exitcode.Silent{Status: exit.Status}
	default:
		return errors.Join(ending, a.finish(f, lease, errors.New("the command could not be waited for")))
	}
}

// releaseInterrupted gives the item back after an interrupt has stopped its command.
func (a *app) releaseInterrupted(f *runFlags, lease *client.Lease, ending error) {
	if stopped, is := errors.AsType[*job.StoppedError](ending); is && !stopped.Complete() {
		a.console.WarnOfLoss("warning: run was interrupted%s", job.Fate(ending))
	}
	if err := a.finish(f, lease, client.ErrStopWork); err != nil {
		a.console.Warn("warning: %s was not given back: %v", lease.Key(), err)
	}
}

// finishWell ends the attempt of a command that has exited with 0.
func (a *app) finishWell(ctx context.Context, f *runFlags, files jobFiles) (err error) {
	done, lease := client.Done{ResultsKey: f.resultsKey}, files.lease
	if f.result != "" {
		v := cli.ValueFlags{File: f.result, Text: f.text, Field: "result"}
		if done.Result, err = v.Read(a.console.In, nil); err != nil {
			return a.finishWith(f, lease, done, a.failureOfUnread(f, files, err), err)
		}
	}
	const failed = false
	done, err = files.store(ctx, done, nil, failed)
	return a.finishStored(ctx, f, lease, done, err)
}

// finishStored ends an attempt after the upload of its files. unstored is the error of that upload, or nil.
func (a *app) finishStored(ctx context.Context, f *runFlags, lease *client.Lease, done client.Done, unstored error) error {
	if where, is := errors.AsType[*kept.Error](unstored); is {
		a.console.WarnOfLoss("%s", where.Where)
	}
	if unstored != nil {
		return a.finishFailedTransfer(ctx, f, lease, unstored)
	}
	return a.finishWith(f, lease, done, nil, nil)
}

// finishFailedTransfer ends an attempt whose files could not be fetched or stored.
func (a *app) finishFailedTransfer(ctx context.Context, f *runFlags, lease *client.Lease, cause error) error {
	if ctx.Err() != nil {
		return errors.Join(ctx.Err(), a.finish(f, lease, client.ErrStopWork))
	}
	return cmp.Or(a.finish(f, lease, cause), cli.Refused(cause))
}

// leaseLost explains why a lease was lost. fate is the text of job.Fate, which says what became of the command.
func (a *app) leaseLost(lease *client.Lease, fate string) error {
	e := lease.Ended()
	why := exitcode.EnumWord(e.Cause.String(), "ENDED_BY_")
	if e.Refused != nil {
		why = e.Refused.Message
	}
	return &exitcode.Error{Status: exitcode.State,
		Msg:  fmt.Sprintf("the lease of %s (generation %d) was lost: %s", lease.Key(), lease.Generation(), why) + fate,
		Hint: a.console.Hint("{claims $key}", lease.Key())}
}

func (a *app) finish(f *runFlags, lease *client.Lease, failure error) error {
	return a.finishWith(f, lease, client.Done{}, failure, nil)
}

// finishWith ends the lease with the command's result, or with its failure if that is not nil, and says what became of the item.
// unread is the error of reading the file of --result, if any.
func (a *app) finishWith(f *runFlags, lease *client.Lease, done client.Done, failure, unread error) error {
	fate := job.Fate(failure)
	if errors.Is(failure, client.ErrTimeLimit) {
		failure = overdue(f.timeLimit, failure)
	}
	var pause time.Duration
	// Delay a failed item, because otherwise the next "run --next" would get the same item at once.
	if f.next != "" {
		pause = lease.RetryAfter()
	}
	ctx, cancel := context.WithTimeout(context.Background(), max(cli.LastWords, a.g.Timeout))
	defer cancel()
	outcome, r, err := lease.Finish(ctx, done, withKind(failure), pause)
	endedByRun := r != nil
	// overruled takes any postponement for the command's doing. So its text is dropped if run itself has postponed the item.
	postponedByRun := endedByRun && outcome == client.AttemptPostponed
	overruled := a.overruled(ctx, f, lease, outcome, fate)
	if overruled != nil && !postponedByRun {
		return overruled
	}
	// After an outage has stopped the command, run may have given the item back. Its exit status must still say that the work is not done.
	if stoppedByOutage := errors.Is(failure, client.ErrLost) && lease.Ended().OwnClock; stoppedByOutage {
		err = a.leaseLost(lease, fate)
	} else if !endedByRun && err == nil {
		err = a.leaseWasOver(ctx, lease, outcome, fate)
	}
	err = errors.Join(unread, cli.Refused(err))
	if endedByRun {
		a.console.Warn("%s  rev %d", whatRunDid(lease.Key(), outcome, failure), r.GetRev())
	}
	if lacksRoom := tooLarge(err) || refusedFor(err, boardpb.Code_CODE_LIMIT_BOARD_BYTES); lacksRoom && endedByRun {
		a.console.Suggest("to see where the output is, and how to store it: {why $key}", lease.Key())
	}
	return err
}

// failureOfUnread returns the failure to record when reading the file of --result gave the error unread. If no board takes that
// result, it is kept with the command's files, because the command of the next item would overwrite it.
func (a *app) failureOfUnread(f *runFlags, files jobFiles, unread error) error {
	var problem string
	switch {
	case tooLarge(unread):
		problem = fmt.Sprintf("the result is too large to be sent (%s)", nextstep.AfterLargeResult(a.g.Board, files.lease.Key(), ""))
	case refusedFor(unread, boardpb.Code_CODE_BAD_ENCODING):
		problem = "the result is not UTF-8; write it to a file in $RAFTBOARD_OUT"
	default:
		return workerlimit.AsFailedCheck(errors.New("the result could not be read"))
	}
	var result []byte
	// A pipe cannot be read again. A file that is too large to be copied, or unreadable, still lies where the command has written it.
	if info, err := os.Stat(f.result); err == nil && info.Mode().IsRegular() && info.Size() <= job.LongestOutput {
		result, _ = os.ReadFile(f.result)
	}
	where, _ := files.keepUnstored("unread", result)
	return client.Permanent(fmt.Errorf("the command's outputs are not stored, and %s: %s", where, problem))
}

// leaseWasOver explains a lease that was over before run could end it: either it was lost, or the command ended it itself.
func (a *app) leaseWasOver(ctx context.Context, lease *client.Lease, outcome client.AttemptOutcome, fate string) error {
	lost := a.leaseLost(lease, fate)
	if outcome == client.AttemptLost || !endedItself(ctx, lease) {
		return lost
	}
	return &exitcode.Error{Status: exitcode.State, Msg: fmt.Sprintf("the command ended the lease of %s itself (%s)", lease.Key(), outcome),
		Hint: "with --require-finish, run exits with 0 if the command completes its item"}
}

// whatRunDid says how run has ended an attempt, such as "completed claims/a".
func whatRunDid(key string, outcome client.AttemptOutcome, failure error) string {
	_, unstored := errors.AsType[*kept.Error](failure)
	switch {
	case outcome == client.AttemptDone:
		return "completed " + key
	case outcome == client.AttemptGivenBack:
		return "released " + key
	case outcome == client.AttemptPostponed && unstored:
		return string(outcome) + " " + key + " without using an attempt"
	}
	return string(outcome) + " " + key
}

// overruled explains an attempt in which the command's exit status did not count, as after a cancellation or at the
// time limit. For any other attempt it returns nil.
func (a *app) overruled(ctx context.Context, f *runFlags, lease *client.Lease, outcome client.AttemptOutcome, fate string) error {
	key, text := lease.Key(), ""
	switch {
	case outcome == client.AttemptCancelled:
		item, _, _ := lease.Loop().Board().Get(ctx, key, client.ReadOptions{}) // the line is true without the reason too
		text = key + " was cancelled"
		if l := item.GetLease(); l.GetCancelled() {
			text = key + " was " + render.Safe(l.GetReason())
		}
	case outcome == client.AttemptWaiting:
		return a.notDoneYet(key)
	case outcome == client.AttemptPostponed:
		text = "the command postponed " + key + ", which used no attempt"
	case lease.Ended().Cause != boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		return nil
	case outcome == client.AttemptDone && fate == "": // the completion was on its way when the time ran out
		return nil
	case outcome == client.AttemptDone, outcome == client.AttemptGivenBack: // the command had ended the attempt itself
		text = fmt.Sprintf("%s was %s when its time limit of %v ended", key, outcome, f.timeLimit)
	case outcome == client.AttemptParked:
		text = fmt.Sprintf("%s exceeded its time limit of %v on its last attempt, and is parked", key, f.timeLimit)
	default:
		text = fmt.Sprintf("%s exceeded its time limit of %v, so this attempt failed", key, f.timeLimit)
	}
	return &exitcode.Error{Status: exitcode.State, Msg: text + fate, Hint: a.console.Hint("{why $key}", key)}
}

func tooLarge(err error) bool { return refusedFor(err, boardpb.Code_CODE_TOO_LARGE) }

func refusedFor(err error, code boardpb.Code) bool {
	refused, ok := errors.AsType[*exitcode.Refused](err)
	return ok && refused.Result.GetCode() == code
}
