package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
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
	if ending == nil {
		dropUnendedSteps(storing, files.in, lease, files.show)
	}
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
