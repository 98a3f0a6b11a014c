package team

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
	wirepb "raftboard/transport/pb"
)

// lockAndRun holds the paths for as long as a command runs.
func (a *app) lockAndRun(ctx context.Context, paths []string, f lockFlags, argv []string) error {
	var turn *lockTurn
	defer func() { turn.End() }() // last, so that the next command finds the paths given back
	if a.g.Loop != "" {
		var err error
		if turn, err = a.takeTurn(ctx, a.g.Loop, paths, &f); isFinal(ctx, err) {
			return err
		} else if err != nil {
			// The board keeps other loops out, wherever they run.
			a.console.Warn("note: this lock gets a loop of its own, because it cannot take turns with the other commands of %s: %v", a.g.Loop, err)
			a.g.Loop = ""
		}
	}
	opts := a.lockOptions(f, commandTTL)
	taker, err := a.newTaker(ctx, opts)
	if err != nil {
		return err
	}
	if err := a.remote.LearnName(ctx); err != nil {
		return err
	}
	guard, stopGuard, err := a.remote.StartGuard(ctx)
	if err != nil {
		return err
	}
	defer stopGuard()
	cli.SurviveClosedOutput()
	defer taker.Close(ctx)

	// Paths that the loop (the session on the board) already holds are not locked again, because that would change their duration.
	h := &holding{loop: taker.Loop, paths: paths, generations: map[string]uint64{}}
	if h.loop != nil {
		before, err := h.read(ctx)
		if err != nil {
			return cli.Refused(err)
		}
		h.add(before)
	}
	if missing := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return h.generations[p] != 0 }); len(missing) > 0 {
		r, err := a.take(ctx, taker, missing, opts)
		if err != nil {
			return err
		}
		h.loop = taker.Board.AttachLoop(taker.Loop.ID())
		h.add(r.GetLocks())
		// A loop that this command has opened ends with it, even after a kill, because the guard process watches it. The caller's --loop
		// lives on, so the new locks must be given back.
		if a.g.Loop == "" {
			guard.WatchLoop(h.loop.ID())
			// Nobody shares the new loop yet. If this fails, the locks inside the command get loops of their own.
			turn, _ = a.takeTurn(ctx, h.loop.ID(), paths, &lockFlags{})
		} else {
			defer a.giveBack(ctx, h.loop, r)
		}
	}
	return a.runHolding(ctx, h, turn, guard, argv)
}

func (a *app) runHolding(ctx context.Context, h *holding, turn *lockTurn, guard *job.Guard, argv []string) error {
	if err := h.confirm(ctx); err != nil {
		return a.notHeld(err, "; the command was not started")
	}
	// The lock belongs to the child's life, not to ours: it stays renewed while the child winds up.
	held, end := context.WithCancelCause(context.WithoutCancel(ctx))
	defer end(nil)
	go func() { end(h.keep(held)) }()

	env := append(a.remote.QuickConnectionEnv(ctx), "RAFTBOARD_LOOP="+h.loop.ID(), "RAFTBOARD_LOCK_GENERATION="+cli.Num(h.newest),
		turnVariable+"="+turn.File())
	// The generation inherited from an outer worker belongs to a lease of another loop, so the child must not use it.
	if h.loop.ID() != cli.Getenv("RAFTBOARD_LOOP") {
		env = append(env, "RAFTBOARD_GENERATION=")
	}
	// The command gets our standard input, because an editor needs the terminal. The exception is a terminal while we run in the
	// background, where the command would take the shell's input.
	passStdin := !a.console.StdinTerminal || platform.InForeground(os.Stdin)
	process, err := cli.StartChild(guard, argv, env, passStdin)
	if err != nil {
		return fmt.Errorf("starting %s: %w", argv[0], err)
	}
	process.Hold = &job.Hold{Name: "the lock on " + somePaths(h.paths, len(h.paths)), Deadline: func() time.Time { return *h.deadline.Load() },
		GiveUp: h.notRenewed, Warn: func(text string) { a.console.Warn("%s", text) }}
	err = cli.AwaitChild(ctx, held, process)
	if exit, is := errors.AsType[*job.ExitError](err); is {
		return &exitcode.Silent{Status: exit.Status}
	}
	return a.notHeld(err, job.Fate(err))
}

// notHeld gives a lost lock its exit code, and appends fate, which says what became of the command. Other errors go to cli.Refused.
func (a *app) notHeld(err error, fate string) error {
	if !errors.Is(err, errLost) {
		return cli.Refused(err)
	}
	return &exitcode.Error{Status: exitcode.State, Msg: err.Error() + fate, Hint: a.console.Hint("{locks} shows who holds what now")}
}

// giveBack unlocks the paths that this command has added to the caller's own --loop, which outlives the
// command. It works also after an interruption.
func (a *app) giveBack(ctx context.Context, loop *client.Loop, grant *boardpb.Result) {
	var paths []string
	for _, l := range grant.GetLocks() {
		if !l.GetRenewed() {
			paths = append(paths, l.GetPath())
		}
	}
	if len(paths) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.LastWords)
	defer cancel()
	_, err := loop.Unlock(ctx, paths, client.UnlockOptions{Generation: grant.GetGeneration(), Literal: true})
	if err != nil && !errors.Is(err, client.ErrLoopEnded) {
		a.console.Warn("warning: %s may still be locked: %v", somePaths(paths, len(paths)), err)
	}
}

var errLost = errors.New("was lost") // constant: it ends a sentence that names the lock

// How often a holding is confirmed: soon enough to notice a forced unlock, and several times within a short ttl.
const (
	slowestCheck = time.Second
	fastestCheck = 50 * time.Millisecond
)

// patienceInDoubt bounds one try to confirm locks whose deadline has passed.
const patienceInDoubt = 5 * time.Second

// holding is the locks that a command runs under. They belong to a loop, which is a session on the board. That
// loop may be another process's, and only that process would hear of a loss. So a holding does not rely on the
// client library, and polls the locks itself.
type holding struct {
	loop        *client.Loop
	paths       []string
	generations map[string]uint64 // by path
	newest      uint64            // the highest of those generations

	deadline atomic.Pointer[time.Time] // when the first lock expires, by the board's last answer

	renewAt time.Time     // when to renew the locks; zero if all belong to an item, because its worker renews those
	pause   time.Duration // between two confirmations
}

func (h *holding) add(locks []*boardpb.PathLock) {
	for _, l := range locks {
		h.generations[l.GetPath()] = l.GetGeneration()
		h.newest = max(h.newest, l.GetGeneration())
	}
}

// read returns the loop's locks on exactly the paths.
func (h *holding) read(ctx context.Context) ([]*boardpb.PathLock, error) {
	answer, _, err := readLocks(ctx, h.loop.Board(), h.paths, &wirepb.LocksQuery{}, client.ReadOptions{}, everyLock)
	return slices.DeleteFunc(answer.GetLocks(), func(l *boardpb.PathLock) bool {
		return l.GetLoop() != h.loop.ID() || !slices.Contains(h.paths, l.GetPath())
	}), err
}

// confirm renews the locks if that is due, and checks that each one is still the one that was granted.
func (h *holding) confirm(ctx context.Context) error {
	if !h.renewAt.IsZero() && time.Now().After(h.renewAt) {
		if _, err := h.loop.Keepalive(ctx); err != nil {
			return err
		}
	}
	asked := time.Now()
	locks, err := h.read(ctx)
	if err != nil {
		return err
	}
	// Start from the loosest values. Each lock can tighten them.
	deadline := asked.Add(longestTTL)
	h.renewAt = time.Time{}
	h.pause = slowestCheck
	for _, path := range h.paths {
		i := slices.IndexFunc(locks, func(l *boardpb.PathLock) bool { return l.GetPath() == path })
		if i < 0 || locks[i].GetGeneration() != h.generations[path] {
			return fmt.Errorf("the lock on %s (generation %d) %w", render.Safe(path), h.generations[path], errLost)
		}
		ttl := time.Duration(locks[i].GetDurationMs()) * time.Millisecond
		ends := asked.Add(time.Duration(locks[i].GetExpiresInMs()) * time.Millisecond)
		if ends.Before(deadline) {
			deadline = ends
		}
		due := ends.Add(-2 * ttl / 3) // a renewal is due once a third of the ttl has passed
		belongsToItem := locks[i].GetItem() != ""
		if !belongsToItem && (h.renewAt.IsZero() || due.Before(h.renewAt)) {
			h.renewAt = due
		}
		h.pause = max(min(h.pause, ends.Sub(asked)/6), fastestCheck)
	}
	h.deadline.Store(&deadline)
	return nil
}

// keep confirms the locks until ctx ends or one is lost. It outlasts an outage, in which the command is suspended at the deadline.
func (h *holding) keep(ctx context.Context) error {
	for concurrent.Sleep(ctx, h.pause) == nil {
		patience := time.Until(*h.deadline.Load())
		if patience <= 0 {
			patience = patienceInDoubt
		}
		inTime, cancel := context.WithTimeout(ctx, patience)
		err := h.confirm(inTime)
		isRefused := err != nil && inTime.Err() == nil && !errors.Is(err, client.ErrUnavailable)
		cancel()
		if errors.Is(err, errLost) {
			return err
		}
		if isRefused && !time.Now().Before(*h.deadline.Load()) {
			return h.notRenewed()
		}
	}
	return ctx.Err()
}

func (h *holding) notRenewed() error {
	return fmt.Errorf("the lock on %s %w, because it could not be renewed in time", somePaths(h.paths, len(h.paths)), errLost)
}
