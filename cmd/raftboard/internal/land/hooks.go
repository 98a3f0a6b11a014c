package land

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
)

// This file runs the repository's Git hooks apart from an item's own commit: to test them when the worker starts, to
// learn whether they fail without the item's work, and to push commits that have no work tree.

func (c *clone) hasHook(name string) bool {
	info, err := os.Stat(filepath.Join(c.hooks, name))
	return err == nil && info.Mode()&0o111 != 0
}

func (c *clone) hasPushHook() bool { return c.remote != "" && c.hasHook("pre-push") }

// inScratchTree calls run with a temporary work tree at a commit. A hook that runs there can neither see nor change the
// user's checkout, or the tree of an attempt.
func (b *Branch) inScratchTree(ctx context.Context, commit string, env []string, run func(*attempt) error) error {
	a := &attempt{Branch: b, Task: Task{Env: b.clone.environment(env), Log: job.Log{Mask: b.Mask}}}
	a.tree = b.newTree(attemptID{}, commit, a.Env)
	defer func() { b.warn(ctx, a.tree.remove()) }()
	if err := a.tree.checkOut(ctx); err != nil {
		return err
	}
	return run(a)
}

// prepareForHook gives a hook the files of a commit, which it may test.
func (a *attempt) prepareForHook(ctx context.Context, commit string) error {
	err := a.tree.reset(ctx, commit)
	if err == nil && !a.tree.isSetUp {
		a.warn(ctx, errors.Join(a.tree.updateSubmodules(ctx), a.setUp(ctx))) // the hook may do without them
	}
	return err
}

// tryHook runs a hook in a scratch tree of a commit, without any item's work. refusal is the hook's failure, and err says why the hook
// could not be tried.
func (b *Branch) tryHook(ctx context.Context, commit string, env []string, name, argument string) (refusal, err error) {
	err = b.inScratchTree(ctx, commit, env, func(a *attempt) error {
		err := a.prepareForHook(ctx, commit)
		if err == nil {
			refusal = a.runHook(ctx, name, argument)
		}
		return err
	})
	return refusal, err
}

func (a *attempt) runHook(ctx context.Context, name, argument string) error {
	return a.runHookWith(ctx, name, argument, "")
}

func (a *attempt) runHookWith(ctx context.Context, name, argument, redirection string) error {
	a.Env = append(a.Env, "RAFTBOARD_HOOK="+filepath.Join(a.clone.hooks, name), "RAFTBOARD_HOOK_FILE="+argument)
	return a.shell(ctx, name+" hook", `cd "$(git rev-parse --show-toplevel)" && "$RAFTBOARD_HOOK" ${RAFTBOARD_HOOK_FILE:+"$RAFTBOARD_HOOK_FILE"} `+redirection)
}

// messageHooks lists this clone's hooks that get a commit's message.
func (c *clone) messageHooks() []string {
	return slices.DeleteFunc([]string{"commit-msg", "prepare-commit-msg"}, func(name string) bool { return !c.hasHook(name) })
}

// tryMessageHooks runs the message hooks on the last commit message, but without the work, and returns their refusal.
// Such a hook may look at the files as well as the message, so this shows which of the two it has refused.
func (a *attempt) tryMessageHooks(ctx context.Context, base string) (refusal, err error) {
	for _, name := range a.clone.messageHooks() {
		if refusal, err := a.tryHook(ctx, base, a.Env, name, a.tree.own(messageFile)); refusal != nil || err != nil {
			return refusal, err
		}
	}
	return nil, nil
}

// findMissingTools returns an error if the repository relies on Git LFS or on hooks that this clone lacks. Git itself would not say so.
func (t *tree) findMissingTools(ctx context.Context) error {
	q := t.clone.inquire(ctx)
	q.git.dir = t.Dir
	if !t.clone.hasLFS && q.run("ls-files", ":(attr:filter=lfs)") != "" {
		return errors.New("this repository uses Git LFS, which this machine lacks, so commands would see pointers and large files would land in Git itself; " +
			"run git lfs install, and start the worker again")
	}
	installed := &clone{hooks: q.run("rev-parse", "--path-format=absolute", "--git-path", "hooks")}
	if q.err == nil && installed.hasHook("pre-commit") && !t.clone.hasHook("pre-commit") {
		return errors.New("the work trees have Git hooks that your checkout lacks, and only yours would run; install them in " + t.clone.dir +
			", as with npm install, and start the worker again")
	}
	return q.err
}

// pushCommit is pushFrom for a commit that has no work tree.
func (b *Branch) pushCommit(ctx context.Context, commit string, args ...string) (rejected map[string]string, err error) {
	if !b.clone.hasPushHook() {
		return b.clone.pushFrom(ctx, b.clone.git, args...)
	}
	err = b.inScratchTree(ctx, commit, b.OwnEnv, func(a *attempt) (err error) {
		if err = a.prepareForHook(ctx, commit); err == nil {
			rejected, err = b.clone.pushFrom(ctx, a.tree.git, args...)
		}
		return err
	})
	return rejected, err
}

// checkCommitHook returns an error if the pre-commit hook needs a program that is missing, because it would hold up every item. It
// ignores any other failure of the hook, which may come from having nothing to commit.
func (b *Branch) checkCommitHook(ctx context.Context, commit string) error {
	if !b.clone.hasHook("pre-commit") {
		return nil
	}
	refusal, err := b.tryHook(ctx, commit, b.OwnEnv, "pre-commit", "")
	const notFound = 127
	if exit, is := errors.AsType[*job.ExitError](refusal); is && exit.Status == notFound {
		return exitcode.Usagef("install what it needs, on this machine or with --setup", "in a new work tree, %v", refusal)
	}
	return err
}

// sideHooks tracks the pushes that only save work, as opposed to those of the attempts that are being checked and landed (the landing
// line). Their pre-push hooks may run the same tests as the check, on the same port, and so make the check fail. As a rule these pushes
// do not wait for a running check, because finished work has to leave the machine before its worker dies.
type sideHooks struct {
	gate         sync.RWMutex
	begun, ended atomic.Int64
}

func (h *sideHooks) run(push func() error) error {
	h.gate.RLock()
	defer h.gate.RUnlock()
	h.begun.Add(1)
	defer h.ended.Add(1)
	return push()
}

// repeatIfDisturbed runs a check or a push of the landing line. If that fails while another item's pre-push hook ran, it runs
// a second time, and all such hooks wait meanwhile.
func (a *attempt) repeatIfDisturbed(ctx context.Context, operation func() error) error {
	endedBefore := a.sideHooks.ended.Load()
	err := operation()
	if err == nil || ctx.Err() != nil {
		return err
	}
	// If more pushes have begun by now than had ended before the operation, one of them overlapped it. That does no harm with parallel
	// checks, by which the user has declared that tests can run side by side.
	disturbed := a.ParallelChecks <= 1 && a.sideHooks.begun.Load() != endedBefore && a.clone.hasPushHook()
	if !disturbed {
		return err
	}
	a.log("the pre-push hook of another item ran at the same time, so this runs again alone")
	a.sideHooks.gate.Lock()
	defer a.sideHooks.gate.Unlock()
	return operation()
}
