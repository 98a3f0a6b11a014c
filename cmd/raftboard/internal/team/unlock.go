package team

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) unlockCommand() *cobra.Command {
	var force, literal bool
	c := cli.Leaf(cli.Verb{Use: "unlock PATH…", Short: "End your locks on and below some paths",
		Long: `With --loop, or under work, run or lock, it ends the locks of that loop. Otherwise it ends all that
are held under your name. It exits with 4 if it ended nothing and the path stays locked.`,
		Example: `raftboard lock src/api.go src/api_test.go
raftboard unlock src`,
		Args: cobra.MinimumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if !literal {
				if err := a.settleByLocks(ctx, args); err != nil {
					return err
				}
			}
			paths, err := a.boardPaths(args, literal)
			if err != nil {
				return err
			}
			var shared []string
			if !literal && !force {
				if shared, err = workpath.SharedTargets("", args, func() ([]string, error) { return a.ownLocks(ctx) }); err != nil {
					return err
				}
			}
			return a.unlock(ctx, slices.DeleteFunc(paths, func(path string) bool { return slices.Contains(shared, path) }), force)
		}})
	c.Flags().BoolVar(&force, "force", false, "also end the locks of others, which takes the role orchestrator or operator")
	literalFlag(c, &literal)
	c.ValidArgsFunction = a.completeLocked
	return c
}

// settleByLocks puts ./ before each ambiguous name that is locked in this directory, as a file is that was locked and then removed.
func (a *app) settleByLocks(ctx context.Context, args []string) error {
	for i, arg := range args {
		if !dependsOnDirectory(arg) {
			continue
		}
		b, err := a.remote.Board(ctx)
		if err != nil {
			return err
		}
		here := workpath.Composed([]string{workpath.Resolve("", arg)})
		answer, _, err := readLocks(ctx, b, here, &wirepb.LocksQuery{}, a.remote.Reading(), everyLock)
		if err != nil {
			return cli.Refused(err)
		}
		if slices.ContainsFunc(answer.Locks, func(l *boardpb.PathLock) bool { return l.GetPath() == here[0] }) {
			args[i] = "./" + arg
		}
	}
	return nil
}

// ownLocks lists the paths that an unlock could end: those of the loop, or else all that are held under the caller's name.
func (a *app) ownLocks(ctx context.Context) (paths []string, err error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	me, err := a.remote.Me(ctx)
	if err != nil {
		return nil, err
	}
	answer, _, err := readLocks(ctx, b, nil, &wirepb.LocksQuery{Holder: me}, a.remote.Reading(), everyLock)
	for _, l := range answer.GetLocks() {
		if a.g.Loop == "" || l.GetLoop() == a.g.Loop {
			paths = append(paths, l.GetPath())
		}
	}
	return paths, cli.Refused(err)
}

func (a *app) unlock(ctx context.Context, paths []string, force bool) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	unlock := b.Unlock
	if a.g.Loop != "" {
		unlock = b.AttachLoop(a.g.Loop).Unlock
	}
	all := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: &boardpb.Tally{}}
	for part := range slices.Chunk(paths, workpath.PerCommand) {
		r, err := cli.Settled(unlock(ctx, part, client.UnlockOptions{Force: force, Literal: true}))
		if err != nil {
			if all.Tally.Changed > 0 {
				a.console.WarnOfLoss("%s had been ended before this:", cli.CountOf(all.Tally.Changed, "lock"))
			}
			return err
		}
		if err := a.changeKept(ctx, turnPlace.Release, part); err != nil {
			return fmt.Errorf("%s is unlocked, but not for the other commands of this loop: %w", somePaths(part, len(part)), err)
		}
		all.Tally.Changed += r.GetTally().GetChanged()
		all.Tally.Forbidden += r.GetTally().GetForbidden()
		all.Rev = max(all.Rev, r.GetRev())
		all.Locks = append(all.Locks, r.GetLocks()...)
		all.Ended = append(all.Ended, r.GetEnded()...)
	}
	view := render.View{Object: render.From(jsonform.Unlocked(all)), Names: []string{cli.Num(all.Tally.Changed)},
		Text: fmt.Sprintf("unlocked %s  rev %d", cli.CountOf(all.Tally.Changed, "path"), all.Rev)}
	// all.Locks lists the locks of others that the unlock has met and left alone. The note is deferred, so that it follows the output.
	switch {
	case all.Tally.Changed == 0 && len(all.Locks) > 0:
		return a.notYours(ctx, all.Locks)
	case all.Tally.Changed == 0:
		if err := a.refuseCovered(ctx, b, paths); err != nil {
			return err
		}
		view.Text = "nothing was unlocked: you hold no lock on or below " + somePaths(paths, len(paths))
	case len(all.Locks) > 0:
		defer a.console.Warn("note: unlock left %s of others: %s", cli.CountOf(all.Tally.Forbidden, "lock"), inTheWay(all.Locks))
	}
	return a.console.Out.Print(view)
}

// notYours refuses an unlock that met only the locks of others.
func (a *app) notYours(ctx context.Context, locks []*boardpb.PathLock) error {
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_HELD, Field: "unlock", Holder: locks[0].GetHolder(), Locks: locks, Message: inTheWay(locks)}
	r.Hint = a.console.Hint("ask for it: {send $holder}; an orchestrator or an operator can end it: {unlock-force PATH}", r.Holder)
	if me, _ := a.remote.Me(ctx); me == r.Holder && mayBeOwn(locks[0]) {
		r.Hint = a.console.Hint("another loop of yours holds it; to end it, add {with-loop $loop}", locks[0].GetLoop())
	}
	return &exitcode.Refused{Result: r}
}

// refuseCovered refuses an unlock that has ended nothing because the caller's lock is on a directory above the paths.
func (a *app) refuseCovered(ctx context.Context, b *client.Board, paths []string) error {
	answer, _, err := readLocks(ctx, b, paths, &wirepb.LocksQuery{}, a.remote.Reading(), everyLock)
	if err != nil {
		return cli.Refused(err)
	}
	me, err := a.remote.Me(ctx)
	// Somebody else may have locked the paths since the unlock.
	own := slices.DeleteFunc(answer.Locks, func(l *boardpb.PathLock) bool {
		return l.GetHolder() != me || a.g.Loop != "" && l.GetLoop() != a.g.Loop
	})
	if err != nil || len(own) == 0 {
		return err
	}
	return &exitcode.Error{Status: exitcode.State, Msg: "nothing was unlocked: " + inTheWay(own) + ", and that covers what is below it",
		Hint: a.console.Hint("unlock the whole of it: {unlock $path --literal}", own[0].GetPath())}
}
