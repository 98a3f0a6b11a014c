package team

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	// handTTL is the default duration of a lock without a command. It is long enough for an edit by hand, because nothing renews such a
	// lock.
	handTTL = 15 * time.Minute
	// commandTTL is the default duration of a lock with a command. It outlasts an election several times, and still frees the paths of a
	// dead machine soon.
	commandTTL = 30 * time.Second
	longestTTL = state.MaxLeaseMs * time.Millisecond
)

type lockFlags struct {
	ttl, wait time.Duration
	literal   bool
}

func (a *app) lockCommand() *cobra.Command {
	var f lockFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "lock PATH… [-- CMD…]", Short: "Lock files or directories, for a while or for one command",
		Long: `lock takes all the paths or none. A directory covers what is below it, and the files need not exist.
Type paths from the working directory. The board stores them from the top of the Git work tree, so
all checkouts agree. In a subdirectory, write ./NAME for a new file, and add --literal for a plain
name. A symbolic link is locked together with its target. A lock stops only those who ask for one,
or who run "raftboard locks --check". lock exits with 4 if a path is taken, and with 124 if --wait
runs out.

With CMD, lock renews the lock while CMD runs, unlocks afterwards, and exits with CMD's code. If the
lock is lost, it stops CMD as run does, and exits with 4. CMD gets RAFTBOARD_LOOP, so that its own
commands count as the holder, and the fencing token in RAFTBOARD_LOCK_GENERATION.

Without CMD, the lock lasts for --ttl or until "raftboard unlock". It belongs to a loop, which lock
opens unless you give --loop. A second lock under your name is therefore refused like anybody
else's; to renew the first, repeat it with the --loop that it printed.

Under work and run, the lock is for the item and ends with its lease at the latest. A job's
parallel commands exclude each other too, but may take what a shell or a lock around them holds.`,
		Example: `raftboard lock go.mod go.sum --wait 5m -- echo tidying
raftboard lock docs --ttl 1h
raftboard unlock docs`,
		Args: cobra.MinimumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			var argv []string
			if dash := c.ArgsLenAtDash(); dash >= 0 {
				args, argv = args[:dash], args[dash:]
				if len(args) == 0 || len(argv) == 0 {
					return exitcode.Usagef(a.console.Hint("{lock PATH -- CMD}"), "lock needs a PATH before --, and a command after it")
				}
			}
			if c.Flags().Changed("ttl") && (f.ttl <= 0 || f.ttl > longestTTL) {
				return exitcode.Usagef("--ttl 1h", "--ttl %v is not between 1ms and %v", f.ttl, longestTTL)
			}
			paths, err := a.boardPaths(args, f.literal)
			if err = cmp.Or(err, cli.CheckWait(f.wait)); err != nil {
				return err
			}
			if argv == nil {
				if err := refuseMissingDashes(args, f.literal); err != nil {
					return err
				}
				return a.lock(ctx, paths, f)
			}
			path, err := program.Find(argv...)
			if err != nil {
				return exitcode.Usagef(a.g.Mask(program.Advise(argv, err)), "%v", err)
			}
			argv[0] = path
			return a.lockAndRun(ctx, paths, f, argv)
		}})
	c.Flags().DurationVar(&f.ttl, "ttl", 0, "how long the lock lasts unless it is renewed (default: 15m, or 30s with CMD)")
	c.Flags().DurationVar(&f.wait, "wait", 0, "wait in line for the paths, up to 10m or forever (default: do not wait)")
	literalFlag(c, &f.literal)
	return c
}

// lock takes a lock that outlives this process.
func (a *app) lock(ctx context.Context, paths []string, f lockFlags) error {
	// Another command of the same loop may hold the paths, and would give them back when it is done.
	var turn *lockTurn
	if a.g.Loop != "" {
		var err error
		if turn, err = a.takeTurn(ctx, a.g.Loop, paths, &f); isFinal(ctx, err) {
			return err
		}
		defer turn.End()
	}
	opts := a.lockOptions(f, handTTL)
	taker, err := a.newTaker(ctx, opts)
	if err != nil {
		return err
	}
	r, err := a.take(ctx, taker, paths, opts)
	if err != nil {
		taker.Close(ctx)
		return err
	}
	if turn != nil {
		if err := a.changeKept(ctx, turnPlace.Keep, paths); err != nil {
			return fmt.Errorf("the paths are locked, but not against the other commands of this loop: %w", err)
		}
	}
	r.Loop = taker.Loop.ID()
	var lines []string
	for _, l := range r.GetLocks() {
		did, lasts := "locked", "ttl "+render.Duration(l.GetDurationMs())
		if l.GetRenewed() {
			did = "renewed"
		}
		if l.GetItem() != "" {
			lasts = "for " + l.GetItem()
		}
		lines = append(lines, fmt.Sprintf("%s %s  generation %d  %s  loop %s", did, render.Safe(l.GetPath()), l.GetGeneration(), lasts, r.Loop))
	}
	return a.console.PrintResult(r, strings.Join(lines, "\n"))
}

// lockOptions ties the lock to the item of the surrounding `raftboard run` or `raftboard work`, so that it ends with the item's lease.
// Outside a job, or if the caller has turned to another loop (a session on the board), the lock gets a duration instead.
func (a *app) lockOptions(f lockFlags, defaultTTL time.Duration) client.LockOptions {
	key := cli.Getenv("RAFTBOARD_KEY")
	generation, _ := strconv.ParseUint(cli.Getenv("RAFTBOARD_GENERATION"), 10, 64)
	inJob := key != "" && generation != 0
	inJobsLoop := a.g.Loop != "" && a.g.Loop == cli.Getenv("RAFTBOARD_LOOP")
	if !inJob || !inJobsLoop {
		return client.LockOptions{Duration: cmp.Or(f.ttl, defaultTTL), Wait: f.wait}
	}
	if f.ttl != 0 { // the worker renews all that its loop holds, so the lock would never run out
		a.console.Warn("note: --ttl has no effect, because the lock lasts as long as the lease of %s", key)
	}
	return client.LockOptions{For: &boardpb.LeaseRef{Key: key, Generation: generation}, Wait: f.wait}
}

func (a *app) newTaker(ctx context.Context, opts client.LockOptions) (*cli.Taker, error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	if a.g.Loop != "" {
		return &cli.Taker{Remote: a.remote, Board: b, Loop: b.AttachLoop(a.g.Loop), HandsOver: true}, nil
	}
	return &cli.Taker{Remote: a.remote, Board: b, TTL: cli.LoopTTL(opts.Duration), HandsOver: true}, nil
}

// take asks for the paths. It first asks without waiting, so that it can say what it waits for.
func (a *app) take(ctx context.Context, taker *cli.Taker, paths []string, opts client.LockOptions) (*boardpb.Result, error) {
	// The client tracks a lock until the context of its request ends. It would report the expiry even after another process has
	// renewed the lock, so that context ends with this call. Ending it does not unlock anything.
	asking, forget := context.WithCancel(ctx)
	defer forget()
	waiting := cli.Waiting(opts.Wait)
	var notice sync.Once
	r, err := taker.Take(ctx, opts.Wait, func(_ context.Context, loop *client.Loop, wait time.Duration) (*boardpb.Result, error) {
		opts.Wait = 0
		opts.Literal = true // boardPaths has already followed the symbolic links
		_, r, err := loop.Lock(asking, paths, opts)
		if wait > 0 && r.GetOutcome() == boardpb.Outcome_OUTCOME_HELD {
			notice.Do(func() { a.console.Warn("%s; %s", inTheWay(r.GetLocks()), waiting) })
			opts.Wait = wait
			_, r, err = loop.Lock(asking, paths, opts)
		}
		return r, err
	})
	if refused, is := errors.AsType[*exitcode.Refused](err); is && len(refused.Result.GetLocks()) > 0 {
		return nil, a.explainTaken(ctx, refused.Result)
	}
	return r, err
}

// explainTaken adds the paths to a refusal. The board keeps them out of its message, because models read that too.
func (a *app) explainTaken(ctx context.Context, r *boardpb.Result) error {
	first := r.GetLocks()[0]
	me, _ := a.remote.Me(ctx) // without it the hint is only more general
	r.Message = inTheWay(r.GetLocks())
	switch {
	case r.GetField() == boardpb.FieldDeadlock:
		r.Message = "waiting would be a deadlock: " + r.Message
		r.Hint = a.console.Hint("give your paths back with {unlock . --literal}, and take all of them in one call")
	case first.GetHolder() == me && !first.GetWaiting() && mayBeOwn(first):
		r.Hint = a.console.Hint("it is locked under your name; if that was you, add {with-loop $loop} to renew it; otherwise wait with --wait 5m", first.GetLoop())
	case r.GetOutcome() == boardpb.Outcome_OUTCOME_TIMEOUT:
		r.Hint = a.console.Hint("wait again, or ask for it: {send $holder}", first.GetHolder())
	default:
		r.Hint = a.console.Hint("wait in line with --wait 5m, or ask for it: {send $holder}", first.GetHolder())
	}
	return &exitcode.Refused{Result: r}
}
