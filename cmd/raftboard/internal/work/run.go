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
	"raftboard/internal/platform"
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
	c = cli.Leaf(cli.Verb{Use: "run --claim KEY|--next PATTERN -- CMD…",
		Short: "Run a command under a lease: claim, keep alive, complete or fail",
		Long: "The child reads its item with: raftboard get $RAFTBOARD_KEY --raw. It sees RAFTBOARD_LOOP and RAFTBOARD_GENERATION too,\n" +
			"and its raftboard commands use the same nodes, board, name and lease. It ends with 0: the item is completed, else it is\n" +
			"failed; the exit code is the child's. Lost lease: SIGTERM to its process group, SIGKILL after 10 s, nothing is completed,\n" +
			"exit 4; so too for a revoked token, which shows when the lease is next renewed. Held or done: exit 4. Nothing to\n" +
			"claim: exit 124. With --wait it waits for its turn. What --next claimed and failed is claimed again after 1 s, then 2 s and\n" +
			"so on, up to 5 min. If run is interrupted or killed, or its terminal is closed, the child is stopped and the item\n" +
			"is given back. RAFTBOARD_ATTEMPT counts the attempts. RAFTBOARD_NEEDS_FILE names a file with a line for each item that\n" +
			"this one needed: its key, a tab, and the reference of its result. What the child sets or appends is partial work on the item.",
		Examples: [2]string{`raftboard run --claim claims/build --ttl 1m -- make all`,
			`raftboard run --next 'claims/*' --wait 10m --result out.json -- ./worker.sh`},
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
	c.Flags().StringVar(&f.claim, "claim", "", "the key to claim")
	c.Flags().StringVar(&f.next, "next", "", "claim the first free posted item of this pattern")
	c.Flags().DurationVar(&f.ttl, "ttl", 0, "duration of the lease; it is renewed while the child runs")
	c.Flags().BoolVar(&f.takeover, "takeover", false, "end the lease of another loop of yours")
	f.declareWait(c.Flags())
	c.Flags().StringVar(&f.result, "result", "", "a file the child writes: JSON, stored as the result")
	c.Flags().BoolVar(&f.text, "text", false, "the result is text: store it as one JSON string")
	c.Flags().StringVar(&f.resultsKey, "results-key", "", "store the result under this key of yours")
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
	if !a.console.StdinTerminal { // a process group in the background may not read a terminal
		cmd.Stdin = os.Stdin
	}
	var group *platform.Group
	env, cleanUp, err := a.childEnv(lease)
	if err == nil {
		defer cleanUp()
		cmd.Env = env
		group, err = platform.StartGroup(cmd, platform.OwnGroup())
	}
	if err != nil {
		return errors.Join(fmt.Errorf("starting %s: %w", argv[0], err), a.settle(f, lease, "the command did not start"))
	}
	forget := guard.Watch(cmd.Process.Pid)
	running, stop := context.WithCancel(lease.Context())
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	var exit *job.ExitError
	err = job.Wait(running, group)
	forget()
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

// childEnv is the environment of a command that works under a lease. The prerequisites go into a
// file, which cleanUp removes: 1,024 of them can exceed the 128 KiB that Linux allows a variable.
func (a *app) childEnv(lease *client.Lease) (env []string, cleanUp func(), err error) {
	needs, cleanUp := os.DevNull, func() {}
	if len(lease.Needs()) > 0 {
		if needs, err = writeNeeds(lease.Needs()); err != nil {
			return nil, nil, fmt.Errorf("writing the list of prerequisites (TMPDIR says where): %w", err)
		}
		cleanUp = func() { _ = os.Remove(needs) } // the command may have removed it
	}
	return append(a.connectionEnv(), "RAFTBOARD_LOOP="+lease.Loop().ID(), "RAFTBOARD_KEY="+lease.Key(),
		fmt.Sprintf("RAFTBOARD_GENERATION=%d", lease.Generation()), fmt.Sprintf("RAFTBOARD_ATTEMPT=%d", lease.Attempt()),
		"RAFTBOARD_NEEDS_FILE="+needs), cleanUp, nil
}

// connectionEnv lets another raftboard process reach the same board under the same name.
func (a *app) connectionEnv() []string {
	return append(append(os.Environ(), a.g.SecureEnv()...), "RAFTBOARD_BOARD="+a.g.Board, "RAFTBOARD_AS="+a.g.As,
		"RAFTBOARD_ENDPOINTS="+strings.Join(a.g.Endpoints, ","))
}

func writeNeeds(needs []*boardpb.Need) (path string, err error) {
	var lines []byte
	for _, need := range needs {
		lines = fmt.Appendf(lines, "%s\t%s\n", need.GetKey(), need.GetResultRef())
	}
	file, err := os.CreateTemp("", "raftboard-needs-")
	if err != nil {
		return "", err
	}
	_, err = file.Write(lines)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	return cli.FromRoot(file.Name()), nil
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

// interrupted is the reason of an item that was given back because run was told to stop: nothing is wrong with it.
const interrupted = "interrupted"

// settle completes the item, or fails it with a reason.
func (a *app) settle(f *runFlags, lease *client.Lease, failure string) error {
	var result []byte
	var unreadable error
	if failure == "" && f.result != "" {
		v := cli.ValueFlags{File: f.result, Text: f.text, Field: "result"}
		if result, unreadable = v.Read(a.console.In, nil); unreadable != nil {
			failure = "the result could not be read"
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), max(cli.LastWords, a.g.Timeout))
	defer cancel()
	var r *boardpb.Result
	var err error
	if failure != "" {
		pause := time.Duration(0)
		if f.next != "" && failure != interrupted { // or the next command would get the same item at once
			pause = lease.RetryAfter()
		}
		r, err = cli.Settled(lease.Fail(ctx, failure, pause))
	} else {
		r, err = cli.Settled(lease.Complete(ctx, result, f.resultsKey))
	}
	if err != nil {
		return errors.Join(unreadable, err)
	}
	a.console.Warn("%s %s  rev %d", map[bool]string{true: "completed", false: "failed"}[failure == ""], lease.Key(), r.GetRev())
	return unreadable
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
