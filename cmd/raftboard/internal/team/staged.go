package team

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strconv"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/gitrepo"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// stagedPaths returns the files of the next Git commit as lock paths, for locks --staged. It follows no links,
// because a commit that changes a link leaves its target alone.
func stagedPaths(ctx context.Context) ([]string, error) {
	top, files, err := gitrepo.Staged(ctx)
	if err != nil {
		return nil, exitcode.Usagef("run it in a Git work tree, with git on PATH", "--staged cannot list the staged files: %v", err)
	}
	within := workpath.Resolve("", top) // in a submodule, lock paths start at the top of the outer work tree
	for i, file := range files {
		files[i] = path.Join(within, file)
	}
	return workpath.Composed(files), nil
}

// checkStillHolder refuses a caller whose lease, loop or lock has ended. It is not enough that nobody holds
// the caller's files now, because somebody may have changed and unlocked them since.
func (a *app) checkStillHolder(ctx context.Context) error {
	handle := cli.Getenv("RAFTBOARD_LEASE")
	if handle == "" && a.g.Loop == "" {
		return nil
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	if handle != "" {
		if err := a.checkLease(ctx, handle); err != nil {
			return err
		}
	}
	if a.g.Loop == "" {
		return nil
	}
	status, _, err := b.LoopStatus(ctx, a.g.Loop, client.ReadOptions{})
	if isGone(err) || status.GetLoop().GetState() == boardpb.LoopState_LOOP_STATE_ENDED {
		return staleCommit("your loop "+a.g.Loop, relockHint)
	}
	if err != nil {
		return cli.Refused(err)
	}
	return a.checkCommandLock(ctx, b)
}

const relockHint = "lock the files again, and look at what others have changed before you commit"

func (a *app) checkLease(ctx context.Context, handle string) error {
	item, err := lease.Parse(handle)
	if err != nil {
		return exitcode.Usagef(hint.Local.Reword("unset RAFTBOARD_LEASE, which only a worker should set"), "RAFTBOARD_LEASE holds no lease")
	}
	b := a.remote.Conn.BoardOf(cmp.Or(cli.Getenv("RAFTBOARD_BOARD"), a.g.Board), item.Incarnation)
	status, _, err := b.LoopStatus(ctx, item.Loop, client.ReadOptions{})
	if err != nil && !isGone(err) {
		return cli.Refused(err)
	}
	if !slices.ContainsFunc(status.GetLeases(), func(l *boardpb.Lease) bool { return l.Key == item.Key && l.Generation == item.Generation }) {
		return staleCommit("your lease of "+item.Key, a.console.Hint("commit only while you hold the item; {why $key} shows what became of it", item.Key))
	}
	return nil
}

// checkCommandLock refuses a caller that runs under "lock -- CMD" if that lock has ended. It looks for the lock in every loop, because
// CMD may have opened another loop.
func (a *app) checkCommandLock(ctx context.Context, b *client.Board) error {
	generation, _ := strconv.ParseUint(cli.Getenv("RAFTBOARD_LOCK_GENERATION"), 10, 64)
	if generation == 0 || a.g.Loop != cli.Getenv("RAFTBOARD_LOOP") {
		return nil
	}
	answer, _, err := readLocks(ctx, b, nil, &wirepb.LocksQuery{}, client.ReadOptions{}, everyLock)
	if err != nil {
		return cli.Refused(err)
	}
	if !slices.ContainsFunc(answer.Locks, func(l *boardpb.PathLock) bool { return l.GetGeneration() == generation }) {
		return staleCommit("the lock that this command runs under", relockHint)
	}
	return nil
}

func isGone(err error) bool {
	return errors.Is(err, client.ErrLoopEnded) || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrReset)
}

func staleCommit(what, hint string) error {
	return &exitcode.Error{Status: exitcode.State, Msg: what + " has ended, so others may have changed the staged files", Hint: hint}
}
