package land

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/internal/concurrent"
)

// A person may push after an item's last check, and before the worker moves the branch. The item is done by then, so its commit stays
// as it is, and is merged with the push. Two changes that pass alone may fail together, so that merge has to pass the check too.

// retryMergeAfter is how long a refusal stands if neither the tip nor the branch moves. A setup or a check may have failed by chance.
const retryMergeAfter = 5 * time.Minute

// noSlot stands in where no attempt makes the merge. It is a number that every worker has, because a check may choose a GPU by it.
const noSlot = 0

// refusedMerge remembers a merge that failed.
type refusedMerge struct {
	tip, head string
	at        time.Time
	stop      *StoppedError
}

func (r *refusedMerge) standsFor(v view) bool {
	if r == nil {
		return false
	}
	isSameMerge := r.tip == v.tip.Commit && r.head == v.head
	isRecent := time.Since(r.at) < retryMergeAfter
	return isSameMerge && isRecent
}

// tryMerge returns a *StoppedError if the tip needs a merge that is neither possible for this process nor under way in another.
func (b *Branch) tryMerge(ctx context.Context, v view) error {
	if canFastForward, err := b.clone.contains(ctx, v.tip.Commit, v.head); canFastForward || err != nil {
		return err
	}
	line, err := b.readLine(ctx)
	if isBeingChecked := v.tip.Checked && len(line) > 0; isBeingChecked || err != nil {
		return err
	}
	_, err = b.merge(ctx, v, noSlot)
	return err
}

// merge joins the tip with what a person pushed while that tip was on its way to the branch. It returns a *StoppedError unless the
// merge may be pushed. slot is that of the caller, because the check may derive a port from it.
func (b *Branch) merge(ctx context.Context, v view, slot int) (commit string, err error) {
	// The setup and the check may rely on these variables. The item's attempt has ended, so they get no lease, and none of its files.
	_, id := parseAttemptRef(v.tip.Ref)
	ofItem := []string{"RAFTBOARD_KEY=" + id.Key, fmt.Sprint("RAFTBOARD_GENERATION=", id.Generation), fmt.Sprint("RAFTBOARD_SLOT=", slot),
		"RAFTBOARD_ATTEMPT=1", "RAFTBOARD_NEEDS_FILE=" + os.DevNull}
	dirs := b.Guard.MakeDirs()
	defer func() { b.warn(ctx, dirs.Remove()) }()
	err = b.inScratchTree(ctx, v.head, slices.Concat(b.OwnEnv, ofItem, dirs.Env()), func(a *attempt) error {
		t := a.tree
		err := t.git.mechanical().do(ctx, "merge", "--no-ff", "--no-verify-signatures", "-m", "Merge landed work into "+b.Name, v.tip.Commit)
		conflicts, err := t.conflictsAfter(ctx, err)
		if err != nil {
			return err
		}
		if len(conflicts) > 0 {
			return b.refuseMerge(v, "somebody has pushed a change that conflicts with a done item in "+someOf(conflicts), b.howToMerge(v, "resolve the conflict"))
		}
		if commit, err = t.git.run(ctx, "rev-parse", "HEAD"); err != nil {
			return err
		}
		return a.checkMerge(ctx, v, commit)
	})
	return commit, err
}

func (a *attempt) checkMerge(ctx context.Context, v view, commit string) error {
	if a.Check == "" && v.tip.Checked {
		return a.refuseMerge(v, "somebody's push and a done item have not passed a worker's --check together",
			"Start a worker with --check, or merge them yourself. "+a.howToMerge(v, "make the check pass"))
	}
	if a.Check == "" {
		return nil
	}
	a.Log.Stderr = io.Discard // no item has a log for this, and a failure quotes the end of the output
	err := a.repeatIfDisturbed(ctx, func() error {
		if err := a.tree.clean(ctx, commit); err != nil {
			return err
		}
		return a.check(ctx, "the merge")
	})
	if is[checkFailed](err) {
		return a.refuseMerge(v, "somebody's push and a done item fail together: "+cut(a.Mask(err.Error()), 600), a.howToMerge(v, "make the check pass"))
	}
	return err
}

func (b *Branch) howToMerge(v view, remedy string) string {
	return fmt.Sprintf("On that branch, run git pull --no-rebase %s %s, %s and push. Landing then goes on", b.clone.target(), v.tip.Ref, remedy)
}

func (b *Branch) refuseMerge(v view, cause, nextStep string) *StoppedError {
	stop := b.stop(v, cause)
	stop.NextStep = nextStep
	b.refusedMerge.Store(&refusedMerge{v.tip.Commit, v.head, time.Now(), stop})
	return stop
}

var errNeedsLine = errors.New("the merge has to be checked in the landing line")

// catchUp returns a view in which the branch contains the tip. It is for callers outside the landing line. If a merge has to be
// checked, it takes the line, because checks may not run side by side. Whoever has the line meanwhile checks that merge too.
func (b *Branch) catchUp(ctx context.Context) (view, error) {
	for {
		v, err := b.advance(ctx, outsideLine, noSlot)
		if !errors.Is(err, errNeedsLine) {
			return v, err
		}
		v, busy, err := b.advanceIfLineIsFree(ctx)
		if !busy {
			return v, err
		}
		if concurrent.Sleep(ctx, watchEvery) != nil {
			return v, context.Cause(ctx)
		}
	}
}

func (b *Branch) advanceIfLineIsFree(ctx context.Context) (v view, busy bool, err error) {
	loop, err := b.Board.OpenLoop(ctx, client.LoopOptions{Label: "landing"})
	if err != nil {
		return v, false, err
	}
	defer func() { _ = loop.Close(context.WithoutCancel(ctx)) }() // this frees the line, which otherwise expires
	if _, busy, err = tryLock(ctx, loop, b.linePath(), []string{b.linePath()}, client.LockOptions{}); busy || err != nil {
		return v, busy, err
	}
	v, err = b.advance(ctx, inLine, noSlot)
	return v, false, err
}
