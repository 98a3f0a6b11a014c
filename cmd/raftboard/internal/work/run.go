package work

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/nextstep"
)

type runFlags struct {
	claimFlags
	claim      string
	result     string
	text       bool
	resultsKey string
}

func (a *app) runCommand() *cobra.Command {
	var f runFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "run --claim KEY|--next PATTERN -- CMD…", Short: "Run one command while holding a lock or a queue item",
		Long: `run claims the key, and renews the lease while CMD runs. If CMD exits with 0, run completes the
item, so nobody can claim it again. Otherwise it fails the item, which --next offers again after 1
s, doubling up to 5 min. run exits with CMD's code, with 4 if the key is held or done, and with 124
if there is nothing to claim.

If run is interrupted or killed, it stops CMD and releases the item. If it loses the lease or its
token is revoked, it sends SIGTERM to CMD's process group, SIGKILL 10 s later, and exits with 4.

CMD gets the variables that "raftboard work --help" lists, and reads its item with "raftboard get
$RAFTBOARD_KEY --raw". What it sets or appends is recorded as partial work.`,
		Example: `raftboard run --claim claims/migrate --ttl 1m -- echo migrating
raftboard post claims/resize '"cat.png"'
raftboard run --next 'claims/*' -- sh -c 'raftboard get $RAFTBOARD_KEY --raw'`,
		Args: cobra.MinimumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			f.ttlSet = c.Flags().Changed("ttl")
			if (f.claim == "") == (f.next == "") {
				return exitcode.Usagef("raftboard run --claim KEY -- CMD", "run needs either --claim KEY or --next PATTERN")
			}
			path, err := exec.LookPath(args[0])
			if err != nil {
				return exitcode.Usagef("", "%v", err)
			}
			return a.run(ctx, &f, append([]string{path}, args[1:]...))
		}})
	c.Flags().StringVar(&f.claim, "claim", "", "claim this key by name")
	c.Flags().StringVar(&f.next, "next", "", "claim the next ready item of this pattern: by priority, then in queue order")
	c.Flags().DurationVar(&f.ttl, "ttl", 0, "how long the lease outlasts its last renewal (default: the namespace's lease time)")
	c.Flags().BoolVar(&f.takeover, "takeover", false, "take the lease even if another loop of yours holds it")
	f.declareWait(c.Flags())
	f.declareLimit(c.Flags())
	c.Flags().StringVar(&f.result, "result", "", "store this JSON file, which CMD writes, as the result; one that is too large parks the item")
	c.Flags().BoolVar(&f.text, "text", false, "store the --result file as one JSON string")
	c.Flags().StringVar(&f.resultsKey, "results-key", "", "store the result under this key of yours (default: the item's key)")
	return c
}

func (a *app) run(ctx context.Context, f *runFlags, argv []string) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	guard, stopGuard, err := a.startGuard()
	if err != nil {
		return err
	}
	defer stopGuard()
	// A closed stderr must not end the work. Unlike Ignore, Notify is not inherited by the child.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	c := &claimant{a: a, b: b, flags: f.claimFlags, keys: []string{f.claim}, ttl: cli.LoopTTL(f.ttl)}
	defer c.close(ctx)
	// The lease belongs to the child's life, not to ours: it stays renewed while the child winds up.
	work, leave := context.WithCancel(context.WithoutCancel(ctx))
	defer leave()
	stay := context.AfterFunc(ctx, leave) // until it is granted there is nothing to wind up
	r, err := c.take(work)
	if !stay() {
		return ctx.Err()
	}
	if err != nil {
		return err
	}
	guard.WatchLoop(c.loop.ID())
	lease := c.loop.Held(r.GetKey(), r.GetGeneration())
	if lease == nil {
		return fmt.Errorf("the lease of %s was over before the command could start", r.GetKey())
	}
	a.console.Warn("claimed %s  generation %d  loop %s", r.GetKey(), r.GetGeneration(), c.loop.ID())
	if before := previousText(r); before != "" {
		a.console.Warn("%s", strings.TrimSpace(before))
	}
	a.mentionUnposted(r)
	return a.child(ctx, f, lease, guard, argv)
}

// child runs the command and settles the lease by how it ended.
func (a *app) child(ctx context.Context, f *runFlags, lease *client.Lease, guard *job.Guard, argv []string) error {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if !a.console.StdinTerminal { // it would take the input of the shell once run is in the background
		cmd.Stdin = os.Stdin
	}
	var process *job.Process
	env, cleanUp, err := a.childEnv(lease, a.urlsToFind())
	if err == nil {
		defer cleanUp()
		cmd.Env = env
		process, err = guard.Start(cmd)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("starting %s: %w", argv[0], err), a.settle(f, lease, notStarted))
	}
	running, stop := context.WithCancel(lease.Context())
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	var exit *job.ExitError
	err = process.Wait(running)
	process.Forget()
	switch {
	case err == nil:
		return a.settle(f, lease, "")
	case errors.As(err, &exit):
		if err := a.settle(f, lease, exit.Error()); err != nil {
			return err
		}
		return &exitcode.Silent{Status: exit.Status}
	case errors.Is(err, client.ErrLost):
		return leaseLost(lease)
	case errors.Is(err, context.Canceled):
		if err := a.settle(f, lease, interrupted); err != nil {
			a.console.Warn("warning: %s was not given back: %v", lease.Key(), err)
		}
		return ctx.Err()
	default:
		return errors.Join(err, a.settle(f, lease, "the command could not be waited for"))
	}
}

// leaseLost explains why a command was stopped.
func leaseLost(lease *client.Lease) error {
	e := lease.Ended()
	why := exitcode.EnumWord(e.Cause.String(), "ENDED_BY_")
	if e.Refused != nil {
		why = e.Refused.Message
	}
	return &exitcode.Error{Status: exitcode.State,
		Msg:  fmt.Sprintf("the lease of %s (generation %d) was lost: %s; the command was stopped", lease.Key(), lease.Generation(), why),
		Hint: "raftboard claims " + lease.Key()}
}

// These are the reasons of an item that run gives back although nothing is wrong with it.
const (
	interrupted = "interrupted"
	notStarted  = "the command did not start"
)

// settle completes the item, or fails it with a reason.
func (a *app) settle(f *runFlags, lease *client.Lease, failure string) error {
	var result []byte
	var err error
	if failure == "" && f.result != "" {
		v := cli.ValueFlags{File: f.result, Text: f.text, Field: "result"}
		result, err = v.Read(a.console.In, nil)
	}
	ctx, cancel := context.WithTimeout(context.Background(), max(cli.LastWords, a.g.Timeout))
	defer cancel()
	if failure != "" {
		return a.failItem(ctx, f, lease, failure)
	}
	if err == nil {
		err = a.ended("completed", lease)(lease.Complete(ctx, result, f.resultsKey))
	} else if !refusedWith(err, boardpb.Code_CODE_TOO_LARGE) {
		return errors.Join(err, a.failItem(ctx, f, lease, "the result could not be read"))
	}
	if refused, ok := errors.AsType[*exitcode.Refused](err); ok && refused.Result.GetCode() == boardpb.Code_CODE_TOO_LARGE {
		return errors.Join(err, a.parkTooLarge(ctx, f, lease, refused.Result))
	}
	if refusedWith(err, boardpb.Code_CODE_LIMIT_BOARD_BYTES) { // no fault of the item, so it keeps its attempt
		return errors.Join(err, a.ended("released", lease)(lease.GiveBack(ctx)))
	}
	return err
}

func (a *app) failItem(ctx context.Context, f *runFlags, lease *client.Lease, reason string) error {
	if f.maxAttempts > 0 && (reason == interrupted || reason == notStarted) { // a failure could park it
		return a.ended("released", lease)(lease.GiveBack(ctx))
	}
	did, pause := "failed", time.Duration(0)
	if f.maxAttempts > 0 && lease.Attempt() >= f.maxAttempts {
		did = "parked"
	}
	if f.next != "" && reason != interrupted { // or the next command would get the same item at once
		pause = lease.RetryAfter()
	}
	return a.ended(did, lease)(lease.Fail(ctx, reason, pause))
}

// parkTooLarge parks an item whose result would be refused again.
func (a *app) parkTooLarge(ctx context.Context, f *runFlags, lease *client.Lease, refusal *boardpb.Result) error {
	step := nextstep.AfterLargeResult(a.g.Board, lease.Key())
	reason := fmt.Sprintf("the result is too large: %s (%s)", refusal.GetMessage(), step)
	reason = strings.ToValidUTF8(reason[:min(len(reason), state.MaxText)], "")
	err := a.ended("parked", lease)(lease.Park(ctx, reason))
	if refusedWith(err, boardpb.Code_CODE_NOT_ACTIVE) { // feature level 1 cannot park
		return a.failItem(ctx, f, lease, reason)
	}
	if err == nil {
		a.console.Warn("to get it done, %s", step)
	}
	return err
}

// ended returns a function that reports the answer to the command that ends a lease.
func (a *app) ended(did string, lease *client.Lease) func(*boardpb.Result, error) error {
	return func(r *boardpb.Result, err error) error {
		if r, err = cli.Settled(r, err); err == nil {
			a.console.Warn("%s %s  rev %d", did, lease.Key(), r.GetRev())
		}
		return err
	}
}

// startGuard starts the process that cleans up if this one is killed.
func (a *app) startGuard() (guard *job.Guard, stop func(), err error) {
	if guard, err = job.StartGuard(a.connectionEnv()); err != nil {
		return nil, nil, fmt.Errorf("starting the process that guards the commands: %w", err)
	}
	return guard, func() {
		if err := guard.Close(); err != nil {
			a.console.Warn("warning: the process that guards the commands ended early: %v", err)
		}
	}, nil
}
