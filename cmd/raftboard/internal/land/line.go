package land

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/system/concurrent"
	"raftboard/internal/testing/planted"
	"raftboard/internal/worker/landnote"
)

// The worker looks into these two failures after it has left the line.
type (
	checkFailed struct {
		error
		base string
	}
	pushFailed struct{ error }
)

// land takes the committed work to the branch, and waits through what is not the item's fault.
func (a *attempt) land(ctx context.Context) error {
	if a.tree.Commit == "" {
		return a.complete(ctx, "")
	}
	if err := a.describe(ctx, &a.note, a.tree.Commit); err != nil {
		return err
	}
	a.tell(ctx, landnote.Waiting, nil)
	for n := 0; ; n++ {
		err := a.inLine(ctx)
		if failed, is := errors.AsType[checkFailed](err); is && ctx.Err() == nil {
			return a.blameCheck(ctx, failed)
		}
		if _, is := errors.AsType[pushFailed](err); is {
			if err = a.blamePush(ctx, err); err == nil {
				continue
			}
		}
		switch _, itemsFault := errors.AsType[mendable](err); {
		case err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil || itemsFault || isFinal(err):
			return err
		case errors.Is(err, errTipMoved):
			continue
		}
		if a.tell(ctx, landnote.HeldUp, err); !a.wait(ctx, n) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return a.handOver(ctx, err)
		}
	}
}

// inLine waits for its turn, and tries once to land. The lock only saves checks: one that is lost does no harm.
func (a *attempt) inLine(ctx context.Context) error {
	if a.note.Stage == landnote.HeldUp { // a machine that is cut off from the remote must not hold up the others
		if _, err := a.look(ctx); err != nil {
			return err
		}
	}
	lock, err := a.awaitTurn(ctx)
	if err != nil {
		return err
	}
	afterwards := context.WithoutCancel(ctx)
	if lock != nil {
		defer func() { _ = lock.Unlock(afterwards) }() // else it runs out
	}
	planted.Point("land.locked")
	v, err := a.checkOnNewest(ctx)
	if err != nil {
		return err
	}
	if a.candidate == "" {
		return a.complete(ctx, "")
	}
	planted.Point("land.checked")
	next := v.tip
	next.Commit, next.Ref = a.candidate, a.landingRef(a.candidate)
	if planted.Bug("M63") { // the bug: push first
		_ = a.clone.moveRefs(afterwards, next.Commit+":"+a.head())
	}
	if err := a.pushLanding(ctx, next.Commit); err != nil {
		return pushFailed{err}
	}
	planted.Point("land.pushed")
	if err := a.complete(ctx, next.Commit, a.move(tipPointer, v.tip.stored, asJSON(next))); err != nil {
		concurrent.Notify(a.sweepNow)
		return err
	}
	planted.Point("land.completed")
	pushing, cancel := a.lastPush(ctx)
	defer cancel()
	if a.publish(pushing, a.checkedOn, next.Commit, next) != nil {
		_, err := a.catchUp(pushing)
		a.warn(afterwards, err) // the item is done, and any worker tries again
	}
	planted.Point("land.published")
	return nil
}

// awaitTurn returns no lock if somebody has locked all paths. That keeps others off the files, and must not stop landing.
func (a *attempt) awaitTurn(ctx context.Context) (*client.Lock, error) {
	line := ".git/landing/" + a.Name
	for opts := (client.LockOptions{Duration: a.Lease.Duration(), Literal: true}); ; opts.Wait = client.MaxWait {
		lock, res, err := a.Lease.Loop().Lock(ctx, []string{line}, opts)
		if lock != nil || err != nil || res.Field == boardpb.FieldDeadlock || len(res.Locks) > 0 && res.Locks[0].Path != line {
			return lock, err
		}
	}
}

// checkOnNewest makes a candidate, and another if a person has pushed during the check. It does not do so for ever,
// because people may push more often than a check ends.
func (a *attempt) checkOnNewest(ctx context.Context) (view, error) {
	const mostChecks = 3
	for checks := 0; ; checks++ {
		v, err := a.catchUp(ctx)
		if err != nil || v.head == a.checkedOn {
			return v, err
		}
		if checks >= mostChecks {
			grew, _ := a.clone.contains(ctx, v.head, a.checkedOn)
			if onTip, _ := a.clone.contains(ctx, a.checkedOn, v.tip.Commit); grew && onTip {
				return v, a.applyTo(ctx, v.head) // after the completion, a conflict would stop all landing
			}
		}
		a.sweepIfLeftOver(v)
		if err = a.makeCandidate(ctx, v.head); err != nil || a.Check == "" {
			return v, err
		}
	}
}

// sweepIfLeftOver is for the holder of the line, who should see no landing refs.
func (a *attempt) sweepIfLeftOver(v view) {
	for name := range v.refs {
		if strings.HasPrefix(name, landingRefs) {
			concurrent.Notify(a.sweepNow)
		}
	}
}

// makeCandidate puts the work on base and checks it. There is no candidate if base has all of it already.
func (a *attempt) makeCandidate(ctx context.Context, base string) error {
	t, commit := a.tree, a.tree.Commit
	if !t.InUse || t.git.commitOf(ctx, commit+"^") != base {
		err := a.applyTo(ctx, base)
		if err != nil {
			return err
		}
		if commit, err = a.recommit(ctx, base); err != nil {
			return err
		}
	}
	if err := a.describe(ctx, &a.note, commit); err != nil {
		return err
	}
	if a.note.FilesChanged == 0 {
		commit = ""
	} else if a.Check != "" {
		a.tell(ctx, landnote.Checking, nil)
		if err := t.clean(ctx, commit); err != nil {
			return err
		}
		if err := a.check(ctx, "this work on "+short(base)); err != nil {
			return checkFailed{err, base}
		}
	}
	a.candidate, a.checkedOn = commit, base
	return nil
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
	conflicts, err := t.conflictsAfter(ctx, t.git.mechanical().do(ctx, "cherry-pick", "--no-commit", t.Commit))
	if len(conflicts) > 0 {
		return mendable{fmt.Errorf("the work conflicts with %s in %s", a.Name, someOf(conflicts))}
	}
	return err
}

// recommit commits the index with the work's message, and with the generation of this attempt.
func (a *attempt) recommit(ctx context.Context, base string) (string, error) {
	t := a.tree
	text, err := t.git.run(ctx, "log", "-1", "--format=%B", t.Commit, "--")
	if err != nil {
		return "", err
	}
	commit, err := t.commitIndex(ctx, base, generationLine.ReplaceAllString(text, fmt.Sprintf("%s: %d", generationTrailer, a.id.Generation)))
	if err != nil {
		return "", err
	}
	return commit, t.git.do(ctx, "update-ref", "--no-deref", "HEAD", commit)
}

// check runs the setup again, because the tree was cleaned, and other items may have changed what it installs.
func (a *attempt) check(ctx context.Context, what string) error {
	a.log("checking %s", what)
	if err := a.setUp(ctx); err != nil {
		return err
	}
	return a.shell(ctx, "check", a.Check)
}

// askAfter is how often an item is postponed for a failing tip before a person is asked.
const askAfter = 3

// blameCheck fails the attempt if the check passes without its work. Otherwise it frees the slot, because the
// next item may be the one that mends the branch.
func (a *attempt) blameCheck(ctx context.Context, failed checkFailed) error {
	err := a.tree.clean(ctx, failed.base)
	if err == nil {
		err = a.check(ctx, short(failed.base)+" without this work")
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil:
		a.log("the check passes without this work, so the attempt fails")
		return mendable{failed.error}
	}
	advice := "mend that with a push or an item"
	if exit, is := errors.AsType[*job.ExitError](err); is && (exit.Status == 126 || exit.Status == 127) { // the shell could not run a program
		advice = "correct --check or --setup and start the worker again, or add the missing program"
	}
	problem := fmt.Errorf("the check fails on the tip %s of %s too, so %s: %w", short(failed.base), a.Name, advice, err)
	a.tell(ctx, landnote.HeldUp, problem)
	if from := a.note.From; from != nil && from.Postponed >= askAfter {
		a.warn(ctx, a.ask(ctx, failed.base, a.id.Key+" cannot land, because "+a.note.Problem))
	}
	return a.handOver(ctx, problem)
}

func (a *attempt) landingRef(commit string) string {
	return a.refs() + landingRefs + a.id.inRef() + "/" + short(commit)
}

func (a *attempt) pushLanding(ctx context.Context, commit string) error {
	if a.clone.hasPushHook() { // it may test the files
		if err := a.tree.reset(ctx, commit); err != nil {
			return err
		}
		var cancel context.CancelFunc
		ctx, cancel = a.limited(ctx)
		defer cancel()
	}
	if _, err := a.clone.pushFrom(ctx, a.tree.git, commit+":"+a.landingRef(commit)); err != nil {
		return fmt.Errorf("cannot push to %s: %w", a.clone.remoteName(), err)
	}
	return nil
}

// blamePush fails the attempt if a hook takes an empty commit but not the work, which may hold a secret or a file that is
// too large. Waiting would never end that. It returns nil if the push works now.
func (a *attempt) blamePush(ctx context.Context, refused error) error {
	trial, err := a.clone.trialCommit(ctx, a.checkedOn)
	if err != nil {
		return err
	}
	takesTrial := func() bool {
		return a.pushLanding(ctx, trial) == nil && a.clone.moveRefs(ctx, ":"+a.landingRef(trial)) == nil
	}
	if !takesTrial() {
		return refused
	}
	if err = a.pushLanding(ctx, a.candidate); (statusOf(err) == 1 || errors.Is(err, client.ErrTimeLimit)) && takesTrial() {
		return mendable{err}
	}
	return err
}

// handOver postpones an item whose work is finished. Its next claimant only has to land it.
func (a *attempt) handOver(ctx context.Context, problem error) error {
	if !a.offered {
		op := &boardpb.Complete{Result: a.done.Result, ResultsKey: a.done.ResultsKey, Cites: a.cites, Attachments: a.done.Attachments}
		if err := a.insist(ctx, func() error { return a.offer(ctx, op) }); err != nil {
			return err
		}
	}
	a.note.Next = &landnote.Work{FinishedFor: a.taskHash(), Postponed: 1}
	if a.note.From != nil {
		a.note.Next.Postponed += a.note.From.Postponed
	}
	return client.RetryAfter(pause(a.note.Next.Postponed, 2*time.Minute), problem)
}

// offer needs a review that has begun, or it would complete the item.
func (a *attempt) offer(ctx context.Context, op *boardpb.Complete) error {
	op.Key, op.Generation = a.id.Key, a.id.Generation
	return accepted(a.Lease.Loop().Txn(ctx, nil, []*boardpb.TxnOp{{Op: &boardpb.TxnOp_Complete{Complete: op}}}))
}

// complete is the one step that decides. The commit is "" if the item changes no file.
func (a *attempt) complete(ctx context.Context, commit string, moveTip ...*boardpb.TxnOp) error {
	note := landnote.Note{Branch: a.Name, Stage: landnote.Unchanged}
	if commit != "" {
		note.Stage, note.Commit, note.Files, note.FilesChanged = landnote.Landed, commit, a.note.Files, a.note.FilesChanged
	}
	ops := append([]*boardpb.TxnOp{a.id.review(boardpb.ReviewStep_REVIEW_STEP_END, note)}, moveTip...)
	err := a.insist(ctx, func() error {
		err := accepted(a.Lease.CompleteAfter(ctx, ops, a.done, a.cites))
		a.inDoubt = a.inDoubt || err != nil && !isFinal(err) && !errors.Is(err, errTipMoved)
		return err
	})
	if err == nil || a.inDoubt && a.stored(ctx, commit) {
		return nil
	}
	if refused, is := errors.AsType[*client.Error](err); is {
		var i int
		if n, _ := fmt.Sscanf(refused.Result.GetField(), "cites/%d", &i); n == 1 && i < len(a.cites) {
			a.log("the result cited %s, which the board no longer has", a.cites[i])
			a.cites = slices.Delete(a.cites, i, i+1)
			return a.complete(ctx, commit, moveTip...)
		}
	}
	if errors.Is(err, client.ErrTooLarge) {
		return client.Permanent(fmt.Errorf("the board refused the result: %w", err))
	}
	return err
}

// stored tells whether the item was completed with this commit.
func (a *attempt) stored(ctx context.Context, commit string) bool {
	item, err := a.readItem(context.WithoutCancel(ctx), a.id.Key)
	return err == nil && a.id.completed(item.Lease) && a.id.noteIn(item.Review).Commit == commit
}
