package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/worker/kept"
	"raftboard/client/worker/workerlimit"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/nextstep"
)

type runFlags struct {
	claimFlags
	claim      string
	result     string
	text       bool
	resultsKey string

	requireFinish bool
	noLogs        bool
	keepFailed    bool
	hidden        client.Hidden
	scope         []string
}

func (a *app) runCommand() *cobra.Command {
	var f runFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "run --claim KEY|--next PATTERN -- CMD…", Short: "Run one command under a lease on a key or a queue item",
		Long: `run claims the key, and renews the lease while CMD runs. If CMD exits with 0, run completes the
item, so nobody can claim it again. Otherwise it fails the item, which --next offers again after 1s,
doubling up to 5m. run exits with CMD's code, with 4 if the key is held or done, and with 124 if
there is nothing to claim. So --claim works as a lock only once: to take turns at a key, use
"raftboard claim KEY --wait 5m" and "raftboard release".

If run is interrupted or killed, it stops CMD and releases the item. If the item is cancelled, the
time limit is over, the lease is lost or the token is revoked, run sends SIGTERM to CMD and all that
it has started, SIGKILL 10s later, and exits with 4. It also exits with 4 if CMD has to wait at a step.
While no node renews the lease, CMD is suspended for up to 5m. Then it either goes on or is killed.

Unlike work, run neither puts the item on stdin nor stores stdout. CMD gets its item with -I {} or
"raftboard get $RAFTBOARD_KEY", and writes its result to the FILE of --result. What it sets or
appends is recorded as partial work. "raftboard work --help" lists its other variables.
The item's files are in $RAFTBOARD_IN, and what CMD leaves in $RAFTBOARD_OUT is attached to the
result. If the store is down, run postpones the item without using an attempt, and exits with 5.
What CMD prints is also kept for "raftboard logs KEY", unless it goes to a terminal.`,
		Example: `raftboard run --claim claims/migrate --ttl 1m -- echo migrating
raftboard post claims/resize '"cat.png"'
raftboard run --next 'claims/*' -- sh -c 'raftboard get $RAFTBOARD_KEY --raw && echo'`,
		Args: cobra.MinimumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			f.ttlSet = c.Flags().Changed("ttl")
			if (f.claim == "") == (f.next == "") {
				return exitcode.Usagef(a.console.Hint("{run --claim KEY -- CMD}"), "run needs either --claim KEY or --next PATTERN")
			}
			if f.requireFinish && f.result+f.resultsKey != "" {
				return exitcode.Usagef("leave out --result and --results-key", "with --require-finish, the command stores the result itself")
			}
			if f.scope != nil && f.next == "" {
				return exitcode.Usagef("give --next 'jobs/*/**' instead of --claim", "--scope takes the item's group from the first * of a pattern")
			}
			if err := checkTimeLimit(c.Flags(), f.timeLimit); err != nil {
				return err
			}
			line := a.commandLineOf(c, "", args)
			path, err := line.check()
			if err != nil {
				return err
			}
			line.warnOfDoubts()
			return a.run(ctx, &f, line, path)
		}})
	declareReplace(c.Flags())
	c.Flags().StringVar(&f.claim, "claim", "", "claim this key by name")
	c.Flags().StringVar(&f.next, "next", "", "claim the next ready item of this pattern: by priority, then in queue order")
	c.Flags().DurationVar(&f.ttl, "ttl", 0, "how long the lease outlasts its last renewal (default: the namespace's lease time)")
	c.Flags().BoolVar(&f.takeover, "takeover", false, "take the lease even if another loop of yours holds it")
	f.declareWait(c.Flags())
	f.declareLimits(c.Flags())
	c.Flags().StringVar(&f.result, "result", "", "store this JSON `FILE`, which CMD writes, as the result; one that is too large parks the item")
	c.Flags().BoolVar(&f.text, "text", false, "store the --result file as one JSON string")
	c.Flags().StringVar(&f.resultsKey, "results-key", "", "store the result under this key of yours (default: the item's key)")
	c.Flags().BoolVar(&f.requireFinish, "require-finish", false, requireFinishUsage)
	acceptStrict(c.Flags())
	c.Flags().BoolVar(&f.noLogs, "no-logs", false, noLogsUsage)
	c.Flags().BoolVar(&f.keepFailed, "keep-failed", false, keepFailedUsage)
	declareHiddenOutput(c.Flags(), &f.hidden)
	declareScope(c.Flags(), &f.scope)
	return c
}

func (a *app) run(ctx context.Context, f *runFlags, line commandLine, path string) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	if err := a.remote.LearnName(ctx); err != nil {
		return err
	}
	if f.scope != nil { // a mistake must not use an attempt
		if err := b.CheckScope(ctx, f.next, f.scope...); err != nil {
			return cli.Refused(err)
		}
	}
	guard, stopGuard, err := a.remote.StartGuard(ctx)
	if err != nil {
		return err
	}
	defer stopGuard()
	finishSweep := sweepDirs()
	defer finishSweep()
	cli.SurviveClosedOutput()
	c := &cli.Taker{Remote: a.remote, Board: b, TTL: cli.LoopTTL(f.ttl)}
	defer c.Close(ctx)
	// The lease is renewed for as long as the context work lasts. That must outlast an interrupt, so that the command can shut
	// down under its lease. An interrupt cancels work only while run still waits for the lease.
	work, cancelWork := context.WithCancel(context.WithoutCancel(ctx))
	defer cancelWork()
	ignoreInterrupts := context.AfterFunc(ctx, cancelWork)
	r, err := a.take(work, c, []string{f.claim}, f.claimFlags)
	if wasInterrupted := !ignoreInterrupts(); wasInterrupted {
		return ctx.Err()
	}
	if err != nil {
		return err
	}
	// The guard is a second process that cleans up if this one is killed. Tell it the loop (the session) that holds the
	// lease.
	guard.WatchLoop(c.Loop.ID())
	lease := c.Loop.Held(r.GetKey(), r.GetGeneration())
	if lease == nil {
		return &exitcode.Error{Status: exitcode.State, Hint: a.console.Hint("{why $key}", r.GetKey()),
			Msg: fmt.Sprintf("the lease of %s was over before the command could start", r.GetKey())}
	}
	a.console.Warn("claimed %s  generation %d  loop %s", r.GetKey(), r.GetGeneration(), c.Loop.ID())
	if before := steeredText(r) + previousText(r); before != "" {
		a.console.Warn("%s", strings.TrimSpace(before))
	}
	a.mentionUnposted(r)
	if f.scope != nil {
		if err := lease.Confine(ctx, f.next, f.scope...); err != nil {
			return errors.Join(cli.Refused(err), a.finish(f, lease, client.ErrStopWork))
		}
	}
	var input []byte
	if line.command.Placeholder != "" {
		if input, err = lease.Input(ctx); err != nil {
			return errors.Join(cli.Refused(err), a.finish(f, lease, client.ErrStopWork))
		}
	}
	argv, err := line.filler(path)(input)
	if err != nil {
		parked := &exitcode.Error{Status: exitcode.State, Msg: fmt.Sprintf("%s is parked: %v", lease.Key(), err), Hint: line.adviceOnInput(err)}
		return cmp.Or[error](a.finish(f, lease, client.Permanent(err)), parked)
	}
	return a.child(ctx, f, lease, guard, argv)
}

// child runs the command. Depending on how the command ends, it then completes, fails or releases the item.
func (a *app) child(ctx context.Context, f *runFlags, lease *client.Lease, guard *job.Guard, argv []string) error {
	var relay job.Relay
	if !f.noLogs {
		relay.Log = a.logOf(lease, nil)
	}
	dirs := guard.MakeDirs()
	files := jobFiles{lease: lease, in: dirs.In(), out: dirs.Out(), noDirs: dirs.Err, noLogs: f.noLogs, keepFailed: f.keepFailed, hidden: f.hidden,
		kind: fmt.Sprintf("run %q", argv), show: func(warning string) { a.console.WarnOfLoss("%s", warning) }}
	files.command = files.kind
	defer removeDirs(files.show, dirs)
	files.warnOfInputs()
	if done, found, err := files.storeKept(ctx); found {
		a.console.Warn("the command does not run again, because this machine has kept its output")
		return a.finishStored(ctx, f, lease, done, err)
	}
	// moving is the context for the transfer of files.
	moving, stopMoving := withLease(ctx, lease)
	defer stopMoving()
	if err := files.fetch(moving); err != nil {
		return a.finishFailedTransfer(ctx, f, lease, err)
	}
	stopCounts := job.ForwardCounts(files.in, lease)
	notStarted := func(cause error) error {
		stopCounts()
		return errors.Join(fmt.Errorf("starting %s: %w", argv[0], cause), a.finish(f, lease, client.ErrStopWork))
	}
	const releaseParks = true // a release by the command counts against the limit on attempts
	env, cleanUp, err := a.childEnv(lease, dirs, f.requireFinish, releaseParks)
	if err != nil {
		return notStarted(err)
	}
	defer cleanUp()
	if f.scope != nil {
		if env, err = confine(ctx, lease, env); err != nil {
			return notStarted(err)
		}
	}
	process, err := relay.Start(guard, a.childCommand(f, argv, env))
	if err != nil {
		return notStarted(err)
	}

	process.Hold = holdOf(func(text string) { a.console.Warn("%s", text) }, lease)
	running, stop := commandContext(lease.Context(), ctx, lease, f.timeLimit)
	// Wait for the command. Then let its running steps finish, and store those that an outage has kept from the board.
	ending := job.StepDirOf(files.in).Await(running, process, func(running context.Context) error { return cli.AwaitChild(ctx, running, process) })
	job.StepDirOf(files.in).Finish(moving, ending, files.show)
	storing, stopStoring := context.WithTimeout(ctx, max(cli.LastWords, a.g.Timeout)) // unlike a worker, run does not wait out an outage
	storePendingSteps(storing, files.in, lease, files.show)
	stopStoring()
	stopCounts()
	unsent := job.CountFileOf(files.in, lease.For()).Read().Unsent()
	stop()
	if err := relay.Finish(process, ending); err != nil {
		a.console.WarnOfLoss("warning: the command's background processes lose their output; redirect it, or give --no-logs: %v", err)
	}
	err = a.finishChild(ctx, f, endedChild{name: argv[0], ending: ending, files: files, relay: &relay})
	uncounted := confirmCounts(ctx, lease, unsent)
	if err != nil && uncounted != nil { // the exit status stays that of the command
		a.console.WarnOfLoss("warning: %v", uncounted)
	}
	return cmp.Or(err, uncounted)
}

// childCommand prepares the command's process. env is the environment from childEnv.
func (a *app) childCommand(f *runFlags, argv, env []string) *exec.Cmd {
	cmd := program.Command(argv...)
	// The slot is the number of a worker's parallel job. If run is itself inside such a job, the command keeps that
	// number.
	cmd.Env = append(env, slotVariable+"="+cmp.Or(cli.Getenv(slotVariable), "0"), hiddenEnv(f.hidden))
	// Pass on stdin unless it is a terminal. If run is in the background, the command would take typed input away from the shell.
	if !a.console.StdinTerminal {
		cmd.Stdin = os.Stdin
	}
	return cmd
}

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
	if leftCompletion && (ending == nil || failureExcused) && !endedItself(ctx, lease) {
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
