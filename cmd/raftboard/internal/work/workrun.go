package work

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/land"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// workRun is one run of raftboard work.
type workRun struct {
	*app
	runner      *job.Runner
	output      outputFlags
	command     string // see client.KeepOptions
	lateDirs    lateDirs
	branch      *land.Branch // nil without --git
	display     *workDisplay
	timeLimit   time.Duration
	loopPerItem bool
	isScoped    bool
	noDirs      sync.Once       // warns that the directories for files cannot be made
	lackedRoom  sync.Map        // with --until-empty, the keys of the items that were postponed for lack of room
	claiming    context.Context // ends at the first Ctrl-C or SIGTERM
	aborted     context.Context // ends at the second signal, or after --drain-timeout

	retryFor     time.Duration
	hasSucceeded atomic.Bool // a command has ended well, or has completed its item

	line    commandLine
	argvFor func(input []byte) ([]string, error)
	advised sync.Map // the notes that noteOnce has printed
}

// work runs the worker. If batch is 0, each command gets one item as it is, and not as a line of JSON.
func (a *app) work(ctx context.Context, b *client.Board, opts client.WorkOptions, batch int, git land.Options, runner *job.Runner, output outputFlags, line commandLine) error {
	if err := a.remote.LearnName(ctx); err != nil {
		return err
	}
	guard, stopGuard, err := a.remote.StartGuard(ctx)
	if err != nil {
		return err
	}
	defer stopGuard()
	runner.Guard = guard
	display := &workDisplay{a: a, untilEmpty: opts.UntilEmpty, retriesFor: opts.RetryFor > 0, postponed: rate.NewLimiter(rate.Every(time.Minute), 10)}
	display.foldRepeats()
	output.ChangedLineEnds = sync.OnceFunc(func() {
		display.say("note: in results, CRLF is stored as LF; to keep exact line ends, give --as-file, or print a JSON string under --json")
	})
	ctx, interrupted, stopSignals := watchWorkerSignals(ctx, display.say)
	defer stopSignals()
	aborted, stopLimit := limitDrain(ctx, interrupted, opts.DrainTimeout, display.sayLost)
	opts.DrainTimeout = 0    // limitDrain enforces the timeout in the client's place
	opts.FinishesKept = true // a job first stores the output that this machine has kept from an earlier attempt
	// A command that is stopped gives a job.StoppedError, even if it exits with 0.
	opts.FailsWhenStopped = true
	opts.Abort = aborted.Done()
	opts.OnProgress, opts.OnError = display.progress, display.trouble
	opts.OnNotice, opts.Language = display.notice, wirepb.AdviceQuery_LANGUAGE_COMMAND_LINE
	opts.Loop.TTL, opts.Loop.Label = min(max(opts.Duration, cli.WaiterTTL), cli.ShortestLoop), "work"

	w := &workRun{app: a, runner: runner, output: output, command: fmt.Sprintf("%q", runner.Argv), display: display, timeLimit: opts.TimeLimit, retryFor: opts.RetryFor,
		loopPerItem: opts.LoopPerItem, isScoped: opts.Scope != nil, claiming: ctx, aborted: aborted, line: line, argvFor: line.filler(runner.Argv[0])}
	opts.OnItem = func(at client.Attempt) {
		display.attempt(at)
		w.lateDirs.attemptEnded(at)
	}
	defer w.lateDirs.removing.Wait()
	awaitSweep := sweepDirs()
	defer awaitSweep()
	stopWatching := display.watchWaits(ctx, b, opts.Pattern)
	switch {
	case git.Name != "":
		err = w.workOnBranch(b, opts, git)
	case batch == 0:
		err = b.Work(ctx, opts, w.workOnItem)
	default:
		err = w.workInBatches(b, opts, batch)
	}
	stopLimit()
	stopWatching()
	stoppedBeforeEmpty := ctx.Err() != nil && opts.UntilEmpty
	if err == nil && (interrupted.Err() != nil || stoppedBeforeEmpty) {
		err = context.Canceled
	}
	return display.finish(err)
}

// isDeclared tells whether a namespace covers a key. Trying to read the key would not show that, because
// "raftboard dev --any-key" also answers reads of undeclared keys.
func isDeclared(settings *boardpb.BoardSettings, key string) bool {
	return slices.ContainsFunc(settings.GetNamespaces(), func(ns *boardpb.Namespace) bool { return keynames.Match(ns.GetPattern(), key) })
}

func (w *workRun) workOnItem(ctx context.Context, lease *client.Lease) (done client.Done, err error) {
	w.runner.Guard.WatchLoop(lease.Loop().ID())
	if err = w.checkLogin(); err == nil {
		done, err = w.runFor(ctx, lease)
	}
	if w.loopPerItem {
		w.forgetLoopAfter(lease)
		// Ask whether the command has ended the attempt itself. If so, the client does not end it again, which the board would refuse.
		if ended, itself := lease.EndedElsewhere(w.aborted); itself {
			err = stillToLog(ended, err)
			if ended.Outcome == client.AttemptDone {
				w.hasSucceeded.Store(true)
			}
		}
	}
	return done, w.stopIfWorkersFault(w.stopWithoutRoom(lease, err))
}

// forgetLoopAfter unregisters a loop from the guard once all these leases of the loop have ended. The guard is the process
// that cleans up if the worker is killed.
func (w *workRun) forgetLoopAfter(leases ...*client.Lease) {
	go func() {
		for _, lease := range leases {
			<-lease.Context().Done()
		}
		w.runner.Guard.ForgetLoop(leases[0].Loop().ID())
	}()
}

// checkLogin stops the worker once its commands have lost their login, because they would fail every item.
func (w *workRun) checkLogin() error {
	if gone := w.g.CheckLogin(); gone != nil {
		return fmt.Errorf("%w: %w", client.ErrStopWork, gone)
	}
	return nil
}

// stopIfWorkersFault wraps a failure that is not the item's fault in ErrStopWork, so that the worker stops and gives
// the item back.
func (w *workRun) stopIfWorkersFault(err error) error {
	if err == nil {
		return nil
	}
	if gone := w.checkLogin(); gone != nil {
		return gone
	}
	if w.lacksProgram(err) {
		return fmt.Errorf("%w: %w", client.ErrStopWork, missingProgramError{err})
	}
	if errors.Is(err, job.ErrNotStarted) || cli.SignalledWithUs(w.claiming, err) {
		return fmt.Errorf("%w: %w", client.ErrStopWork, err)
	}
	return err
}

func (w *workRun) inputOf(ctx context.Context, lease *client.Lease) ([]byte, error) {
	// The timeout is longer than the lease. So in an outage the lease ends before this read fails, and no failure counts
	// against the item.
	reading, cancel := transfer.WithTimeout(ctx, lease.Duration()+w.g.Timeout)
	defer cancel()
	return lease.Input(reading)
}

// runFor runs the command for one item.
func (w *workRun) runFor(ctx context.Context, lease *client.Lease) (done client.Done, err error) {
	input, err := w.inputOf(ctx, lease)
	if err != nil {
		return done, err
	}
	w.display.begin(lease, input)
	argv, err := w.argvFor(input)
	if err != nil {
		return done, w.parkUnfit(err)
	}
	dirs, release := w.makeDirs()
	defer func() { w.lateDirs.release(release, client.ItemResult{Lease: lease, Done: done, Err: err}) }()
	files := w.filesOf(dirs, lease)
	files.warnOfInputs()
	if w.branch == nil {
		if done, found, err := files.storeKept(ctx); found {
			return done, err
		}
	}
	if err := files.fetch(ctx); err != nil {
		return done, err
	}
	releaseParks := w.runner.RequireFinish // a release by the command then counts as an attempt, and so may park the item
	env, cleanUp, err := w.childEnv(lease, dirs, w.runner.RequireFinish, releaseParks)
	if err != nil {
		return done, fmt.Errorf("%w: %w", job.ErrNotStarted, err)
	}
	defer cleanUp()
	env = append(env, slotEnv(lease), hiddenEnv(w.runner.Hidden))
	if w.isScoped {
		if env, err = confine(ctx, lease, env); err != nil {
			return done, err
		}
	}
	log := w.logOf(lease, w.display.outputOf(lease, "["+lease.Key()+"] "))
	if w.branch != nil {
		return done, w.landItem(ctx, files, argv, input, env, log)
	}
	done, err = w.runIn(ctx, files, argv, input, land.Place{Env: env}, log)
	if lease.HasAttachments() && w.line.mayMissFiles(input, commandFailed(err)) {
		w.noteOnce(adviceOnFiles())
	}
	return files.storePrinted(w.aborted, done, err)
}

// parkUnfit parks an item whose input -I cannot turn into an argument, since another attempt would not change that.
func (w *workRun) parkUnfit(cause error) error {
	w.noteOnce(w.line.adviceOnInput(cause))
	return client.Permanent(cause)
}

func (w *workRun) noteOnce(advice string) {
	if _, given := w.advised.LoadOrStore(advice, true); !given {
		w.display.say("note: " + advice)
	}
}

// runIn runs the command, and returns its standard output as a draft.
func (w *workRun) runIn(ctx context.Context, files jobFiles, argv []string, input []byte, place land.Place, log job.Log) (client.Done, error) {
	lease := files.lease
	ctx, stop := commandContext(ctx, w.aborted, lease, w.timeLimit)
	defer stop()
	hold := holdOf(w.display.say, lease)
	if w.branch != nil { // the board does not apply the time limit then
		var stopLimit context.CancelFunc
		ctx, stopLimit = w.withTimeLimit(ctx, hold)
		defer stopLimit()
	}
	if w.runner.Prompt {
		b, err := lease.Board(ctx) // the prompt quotes the results of prerequisites, which a scope may withhold
		if err != nil {
			return client.Done{}, err
		}
		input = append(promptFor(ctx, b, lease, input, w.runner.Instruction), w.retryRules()+place.Rules+files.prompt()...)
	} else if w.line.command.Placeholder != "" {
		// With -I, standard input is empty, as under xargs. Otherwise ffmpeg would take the input for pressed keys, and an
		// agent would read it twice.
		input = nil
	}
	if place.Tree != "" {
		place.Env = append(place.Env, noteTreeState(ctx, place.Tree, job.StepDirOf(files.in)))
		job.StepDirOf(files.in).ForgetPermanent() // the command of --setup has used the same directory
	}
	stopForwarding := job.ForwardCounts(files.in, lease)
	defer stopForwarding()
	runner := w.runnerFor(files.in, hold)
	runner.Argv, runner.Dir = argv, place.Dir
	printed, err := runner.Run(ctx, input, place.Env, log)
	storePendingSteps(w.aborted, files.in, lease, w.display.sayLost)
	if err == nil {
		dropUnendedSteps(w.aborted, files.in, lease, w.display.sayLost)
	}
	done, err := files.outcome(client.Done{Draft: printed, FromStdout: true}, err)
	return done, files.afterPermanent(ctx, afterRefusedChild(files.in, w.explain(lease, err)))
}

// withTimeLimit applies --time-limit to a command for which its lease does not.
func (w *workRun) withTimeLimit(ctx context.Context, hold *job.Hold) (context.Context, context.CancelFunc) {
	return hold.WithTimeLimit(ctx, w.timeLimit, fmt.Errorf("%w of %v", client.ErrTimeLimit, w.timeLimit))
}

// runnerFor returns a runner for one command. in is that command's $RAFTBOARD_IN.
func (w *workRun) runnerFor(in string, hold *job.Hold) *job.Runner {
	runner := *w.runner
	runner.Steps, runner.Hold = job.StepDirOf(in), hold
	runner.Ended = func(ctx context.Context, ending error) { runner.Steps.Finish(ctx, ending, w.display.sayLost) }
	return &runner
}

// explain turns a command's error into the error that is returned to client.Board.Work. That error decides whether the item
// fails, waits or is parked.
func (w *workRun) explain(lease *client.Lease, err error) error {
	if err == nil {
		w.hasSucceeded.Store(true)
		return nil
	}
	w.display.endings.Store(attemptID{lease.Key(), lease.Attempt()}, err)
	if verdict := afterWait(err); verdict != nil {
		return verdict
	}
	switch {
	case errors.Is(err, client.ErrTimeLimit):
		return overdue(w.timeLimit, err)
	case errors.Is(err, client.ErrItemCancelled): // pass it on, and do not report it as a lost lease
	case errors.Is(err, client.ErrLost):
		return w.leaseLost(lease, "")
	case errors.Is(err, job.ErrNotText), errors.Is(err, job.ErrCutShort):
		return client.Permanent(err)
	case errors.Is(err, job.ErrTooLong):
		return client.Permanent(fmt.Errorf("%w; write it to a file in $RAFTBOARD_OUT and print the path, then run raftboard retry %s -b %s", err, lease.Key(), w.g.Board))
	}
	return withKind(err)
}

// overdue returns the failure of an attempt whose command was stopped at a time limit. It includes the command's last
// output, as the reason of any other failure does.
func overdue(limit time.Duration, ending error) error {
	if stopped, is := errors.AsType[*job.StoppedError](ending); is && stopped.Output != "" && limit > 0 {
		return fmt.Errorf("%w of %v: %s", client.ErrTimeLimit, limit, stopped.Output)
	}
	return ending
}
