package land

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/fsm/landnote"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/planted"
)

// This file lands an attempt's commit. The attempt joins the landing line, which is a lock on the board (see train.go).
// There it rebases its work on the newest commit, runs the check, and completes the item while it moves the branch's
// tip. The file uses these words:
//   - The tip is the commit that the branch has to contain, as the board records it. The head is where the branch is on the remote.
//   - A turn is a lock on the files of the work, which keeps faster items from causing another conflict.
//   - In a train, several attempts are checked at once, each on top of the commit that its predecessor in the line has proposed.
//   - A sweep removes the refs that nobody needs any more.

// candidate is the work after a rebase on a commit, with the outcome of its check.
type candidate struct {
	base    string
	commit  string // "" if base has all of the work already, or conflicts with it
	failure error  // nil if it has passed the check
}

func (c candidate) movesTip() bool { return c.commit != "" && c.failure == nil }

// land takes the committed work to the branch. After a failure that is not the item's fault, it waits and tries again.
func (a *attempt) land(ctx context.Context) error {
	if a.tree.Commit == "" {
		return a.complete(ctx, "")
	}
	for n := 0; ; n++ {
		err := a.tryToLand(ctx)
		if failed, is := errors.AsType[pushFailed](err); is {
			if err = a.blamePush(ctx, failed); err == nil {
				continue
			}
		}
		if met, is := errors.AsType[conflict](err); is {
			err = a.blameConflict(ctx, met)
		}
		switch {
		case err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil:
			return nil
		case is[mendable](err) || is[uncommitted](err) || isFinal(err):
			return err
		case is[landsLater](err):
			return a.handOver(ctx, err)
		case is[waitsForTurn](err):
			a.note.Next.TakesTurn = true
			return client.RetryAfter(time.Second, err)
		case errors.Is(err, errTipMoved) || errors.Is(err, errOutOfLine):
			a.reportStage(ctx, landnote.Waiting, nil)
			continue
		}
		if !a.waitThrough(ctx, n, err) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return a.handOver(ctx, err)
		}
	}
}

// tryToLand goes through the line once.
func (a *attempt) tryToLand(ctx context.Context) (err error) {
	if a.note.Stage == landnote.HeldUp {
		// The last try failed for an outside cause. Test the remote before joining the line, so that a machine which is cut off from it
		// does not hold up the others.
		_, err = a.look(ctx)
	} else if a.turn != nil && !a.tree.InUse {
		// The work comes from an earlier attempt, and has waited for its turn. It may conflict by now, so find that out before queueing.
		err = a.applyTo(ctx, a.tree.Start)
	}
	if err == nil && !a.secured {
		err = a.secure(ctx)
	}
	if err != nil {
		return err
	}
	planted.Point("land.secured")
	if a.lock, err = a.joinLine(ctx); err != nil {
		return err
	}
	defer a.leaveLine(context.WithoutCancel(ctx))
	planted.Point("land.locked")
	v, err := a.checkOnNewest(ctx)
	switch c := a.candidate; {
	case err != nil:
		return err
	case c.failure != nil:
		a.candidate = (candidate{})
		if is[checkFailed](c.failure) {
			return a.blameCheck(ctx, c)
		}
		return c.failure
	case c.commit == "":
		return a.complete(ctx, "")
	}
	planted.Point("land.checked")
	return a.moveTip(ctx, v.tip)
}

func (a *attempt) leaveLine(ctx context.Context) {
	a.note.Proposed, a.note.Aside = "", false
	if a.lock != nil {
		_ = a.lock.Unlock(ctx) // if this fails, the lock expires
		a.lock = nil
	}
}

// moveTip lands the candidate in three steps. It pushes the commit to a ref of its own, completes the item together with the change of
// the board's tip, and then moves the branch to the commit.
func (a *attempt) moveTip(ctx context.Context, old tip) error {
	afterwards := context.WithoutCancel(ctx)
	c := a.candidate
	next := old
	next.Commit = c.commit
	next.Checked = a.Check != ""
	next.Ref = a.refs() + a.id.refOf(landingRefs, c.commit)
	if planted.Bug("M63") { // the bug: push first
		_ = a.clone.moveRefs(afterwards, next.Commit+":"+a.head())
	}
	if err := a.repeatIfDisturbed(ctx, func() error { return a.push(ctx, next.Commit, next.Ref) }); err != nil {
		return pushFailed{err, c.commit, landingRefs}
	}
	planted.Point("land.pushed")
	if err := a.complete(ctx, next.Commit, a.move(tipPointer, old.stored, asJSON(next))); err != nil {
		concurrent.Notify(a.sweepNow)
		return err
	}
	planted.Point("land.completed")
	pushing, cancel := a.partingContext(ctx)
	defer cancel()
	if a.publish(pushing, c.base, next.Commit, next, slices.Collect(maps.Keys(a.passingRefs))...) != nil {
		// The item is done, and any worker tries again. The check of a merge is left to that, because it may take longer than a push.
		if _, err := a.advance(pushing, outsideLine, a.Lease.Slot()); !errors.Is(err, errNeedsLine) {
			a.warn(afterwards, err)
		}
	} else if a.clone.do(pushing, "update-ref", "-d", a.ownRef()) == nil { // otherwise a sweep removes them
		clear(a.passingRefs)
	}
	planted.Point("land.published")
	return nil
}

// checkOnNewest sets a.candidate to the work on top of a commit that is on the branch. If a person has pushed during the check, it
// rebases and checks again. It never gives up on that, because two changes that pass alone may fail together.
func (a *attempt) checkOnNewest(ctx context.Context) (view, error) {
	for {
		if err := a.followUntilFirst(ctx); err != nil {
			return view{}, err
		}
		v, err := a.advance(ctx, inLine, a.Lease.Slot())
		if err != nil {
			return v, err
		}
		if v.tip.Start != a.landingStart && a.hasPrerequisites {
			return v, landsLater{errors.New("landing was resumed meanwhile, so the branch may have lost a prerequisite")}
		}
		if planted.Bug("M65") && a.candidate.movesTip() { // the bug: whoever has left the line has landed
			a.candidate.base = v.head
		}
		switch c, q := a.candidate, a.clone.inquire(ctx); {
		// There is no candidate yet.
		case c.base == "":
		// The candidate is on the branch's head. One that will not land may have an older base, because it has let the attempts behind
		// it pass.
		case c.base == v.head, !c.movesTip() && q.contains(v.head, c.base):
			return v, nil
		case q.err != nil:
			return v, q.err
		}
		a.sweepIfLeftOver(v)
		if err = a.makeCandidate(ctx, v.head, v.tip.Commit); err != nil || a.Check == "" {
			return v, err
		}
	}
}

// sweepIfLeftOver asks for a sweep if the view has landing refs. The caller is first in the line, so such refs are left
// over from other attempts.
func (a *attempt) sweepIfLeftOver(v view) {
	for name := range v.refs {
		if strings.HasPrefix(name, landingRefs) {
			concurrent.Notify(a.sweepNow)
		}
	}
}

// makeCandidate rebases the work on base, checks it and sets a.candidate. A conflict or a failed check is stored there and not returned.
// base may be a commit that another attempt has only proposed, so the failure counts only once base has landed.
//
// ahead is the commit of the predecessor in the line, or the tip. If that changes during the check, the candidate stays
// empty.
func (a *attempt) makeCandidate(ctx context.Context, base, ahead string) error {
	a.candidate = candidate{}
	a.note.Proposed = ""
	a.note.Aside = false
	if a.inTrain() {
		a.reportStage(ctx, landnote.Waiting, nil)
	}
	commit, err := a.rebase(ctx, base)
	if err == nil && commit != "" {
		if err = a.respectTurns(ctx, commit); err == nil && a.Check != "" {
			err = a.checkCommit(ctx, commit, base, ahead)
		}
	}
	switch {
	case errors.Is(err, errOutdated):
		a.log("%v, so the check starts again", err)
		a.note.Proposed = ""
	case err == nil || dependsOnBase(err):
		a.candidate = candidate{base, commit, err}
		a.note.Aside = !a.candidate.movesTip() // the attempts behind this one may pass it
	default:
		return err
	}
	if a.inTrain() {
		a.reportStage(ctx, landnote.Waiting, nil)
	}
	return nil
}

// dependsOnBase tells whether an error is a verdict on one candidate, which the same work on another base may not get.
func dependsOnBase(err error) bool {
	return is[conflict](err) || is[checkFailed](err) || is[pushFailed](err)
}

func (a *attempt) checkCommit(ctx context.Context, commit, base, ahead string) error {
	if err := a.propose(ctx, commit); err != nil {
		return pushFailed{err, commit, checkRefs}
	}
	a.reportStage(ctx, landnote.Checking, nil)
	planted.Point("land.proposed")
	return a.repeatIfDisturbed(ctx, func() error {
		if err := a.tree.clean(ctx, commit); err != nil {
			return err
		}
		checking, stop := a.whileBehind(ctx, ahead)
		defer stop()
		return a.check(checking, "this work on "+short(base))
	})
}

// rebase returns a commit with the work on top of base, or "" if base has all of the work already.
func (a *attempt) rebase(ctx context.Context, base string) (string, error) {
	t := a.tree
	commit := t.Commit
	q := t.git.inquire(ctx)
	// The commit can stay only if this attempt's command has made it, and base is its parent. Otherwise the work is committed anew.
	if !t.InUse || q.commitOf(commit+"^") != base {
		text := generationLine.ReplaceAllString(q.messageOf(commit), fmt.Sprintf("%s: %d", generationTrailer, a.id.Generation))
		if q.err == nil {
			q.err = a.applyTo(ctx, base)
		}
		if q.err == nil {
			commit, q.err = t.commitIndex(ctx, base, text+"\n")
		}
		q.run("update-ref", "--no-deref", "HEAD", commit)
	}
	if q.err == nil {
		q.err = a.describe(ctx, &a.note, commit)
	}
	// base has all of the work if the commit changes no file and is no merge, which would have a second parent.
	if q.err != nil || a.note.FilesChanged == 0 && q.commitOf(commit+"^2") == "" {
		return "", q.err
	}
	return commit, nil
}

// applyTo stages the work on top of a commit.
func (a *attempt) applyTo(ctx context.Context, base string) error {
	t := a.tree
	if err := t.reclaim(); err != nil { // without its .git, Git would work on a repository above the tree
		return err
	}
	if err := t.reset(ctx, base); err != nil {
		return err
	}
	files, err := t.pick(ctx, t.Commit)
	if len(files) > 0 {
		return conflict{fmt.Errorf("the work conflicts with %s in %s", a.Name, someOf(files)), base, files}
	}
	return err
}

// check runs --check. It first runs --setup again, because the tree was cleaned, and other items may have changed what
// the setup installs.
func (a *attempt) check(ctx context.Context, what string) error {
	select {
	case a.checking <- struct{}{}: // limit parallel checks here too, because the line's lock can be lost or out of reach
		defer func() { <-a.checking }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	a.log("checking %s", what)
	err := a.setUp(ctx)
	if err == nil {
		err = a.shell(ctx, "check", a.Check)
	}
	switch {
	case ctx.Err() != nil: // a check that is told to stop may exit with 0
		return context.Cause(ctx)
	case err != nil && !errors.Is(err, job.ErrNotStarted):
		return checkFailed{err}
	}
	return err
}

// push pushes a commit to a ref. The pre-push hook runs only the first time for each commit, in a tree with that
// commit's files.
func (a *attempt) push(ctx context.Context, commit, ref string) (err error) {
	if commit == a.pushed {
		err = a.clone.moveRefs(ctx, commit+":"+ref)
	} else {
		err = a.pushNew(ctx, commit, ref)
	}
	if err != nil {
		a.pushed = ""
		return fmt.Errorf("cannot push to %s: %w", a.clone.remoteName(), err)
	}
	a.pushed = commit
	return nil
}

func (a *attempt) pushNew(ctx context.Context, commit, ref string) error {
	limited, cancel := ctx, func() {}
	if a.clone.hasPushHook() {
		if err := a.prepareForHook(ctx, commit); err != nil {
			return err
		}
		limited, cancel = a.limited(ctx)
	}
	defer cancel()
	rejected, err := a.clone.pushFrom(limited, a.tree.git, commit+":"+ref)
	// Git names no rejected ref if the hook has stopped the push. What the hook says of a commit without changes is harmless.
	if stoppedByHook := a.clone.hasPushHook() && statusOf(err) == 1 && len(rejected) == 0; stoppedByHook {
		if changes, unread := a.clone.changes(ctx, "diff-tree", commit+"^", commit); unread != nil || len(changes) > 0 {
			return a.withholdOutput(ctx, err)
		}
	}
	// If this attempt has pushed its work before, the remote has the large files, because a rebase adds none.
	pushedBefore := a.secured && a.tree.InUse
	if err == nil && !pushedBefore {
		err = a.clone.uploadLargeFiles(ctx, commit)
	}
	return err
}
