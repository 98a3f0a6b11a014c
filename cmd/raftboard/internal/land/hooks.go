package land

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
)

func (c *clone) hasHook(name string) bool {
	info, err := os.Stat(filepath.Join(c.hooks, name))
	return err == nil && info.Mode()&0o111 != 0
}

func (c *clone) hasPushHook() bool { return c.remote != "" && c.hasHook("pre-push") }

// inScratchTree gives a hook a tree that is set up, outside any attempt. It must neither judge nor change the user's checkout.
func (b *Branch) inScratchTree(ctx context.Context, commit string, run func(*attempt) error) error {
	a := &attempt{Branch: b, Task: Task{Env: b.clone.environment(b.OwnEnv), Log: job.Log{Mask: b.Mask}}}
	a.tree = b.newTree(attemptID{}, commit, a.Env)
	defer func() { b.warn(ctx, a.tree.remove()) }()
	if err := a.prepareForHook(ctx); err != nil {
		return err
	}
	return run(a)
}

func (a *attempt) prepareForHook(ctx context.Context) error {
	if err := a.tree.checkOut(ctx); err != nil {
		return err
	}
	a.warn(ctx, errors.Join(a.tree.updateSubmodules(ctx), a.setUp(ctx))) // the hook may do without them
	return nil
}

// pushCommit is pushFrom for a commit that has no work tree.
func (b *Branch) pushCommit(ctx context.Context, commit string, args ...string) (rejected map[string]string, err error) {
	if !b.clone.hasPushHook() {
		return b.clone.pushFrom(ctx, b.clone.git, args...)
	}
	err = b.inScratchTree(ctx, commit, func(a *attempt) (err error) {
		rejected, err = b.clone.pushFrom(ctx, a.tree.git, args...)
		return err
	})
	return rejected, err
}

// checkCommitHook refuses a pre-commit hook that lacks a program, and so would park every item. Any other failure may
// come from having nothing to commit.
func (b *Branch) checkCommitHook(ctx context.Context, commit string) error {
	if !b.clone.hasHook("pre-commit") {
		return nil
	}
	return b.inScratchTree(ctx, commit, func(a *attempt) error {
		a.Env = append(a.Env, "RAFTBOARD_HOOK="+filepath.Join(b.clone.hooks, "pre-commit"))
		err := a.shell(ctx, "pre-commit hook", `cd "$(git rev-parse --show-toplevel)" && "$RAFTBOARD_HOOK"`)
		const notFound = 127
		if exit, is := errors.AsType[*job.ExitError](err); is && exit.Status == notFound {
			return exitcode.Usagef("install what it needs, on this machine or with --setup", "in a new work tree, %v", err)
		}
		return nil
	})
}
