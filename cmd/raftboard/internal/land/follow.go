package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/internal/concurrent"
)

// The board decides which commit the branch has to contain, and calls it the tip. This file makes the remote follow: it
// fetches the branch, checks that the tip can be trusted, and pushes the tip if the branch lacks it. If board and
// branch no longer fit together, it stops landing with a StoppedError.

// view is the board's tip, and the remote as it was a moment later.
type view struct {
	tip      tip
	head     string            // of the branch; "" if the remote has none
	refs     map[string]string // the start, landing and check refs, without their prefix
	holdsTip bool              // the branch contains the tip
}

// base returns the commit that new work builds on. If the branch contains the tip, that is the branch's head, which also has what people
// have pushed since.
func (v view) base() string {
	if v.holdsTip {
		return v.head
	}
	return v.tip.Commit
}

// sighting is the outcome of the last call of lookOnce, which concurrent callers of look share.
type sighting struct {
	began time.Time
	view  view
	err   error
}

// look fetches the branch and returns a view that is no older than the call, or an error that says why landing cannot go on. Attempts
// that call it at the same time share a fetch.
func (b *Branch) look(ctx context.Context) (view, error) {
	asked := time.Now()
	select {
	case b.looking <- struct{}{}:
		defer func() { <-b.looking }()
	case <-ctx.Done():
		return view{}, context.Cause(ctx)
	}
	if b.latest.began.After(asked) {
		return b.latest.view, b.latest.err
	}
	seen := sighting{began: time.Now()}
	seen.view, seen.err = b.lookOnce(ctx)
	// Look again before stopping, because a remote does not list its refs at one instant, and a shallow clone may not
	// see how two commits are related.
	if isStop(seen.err) && exists(filepath.Join(b.clone.shared, "shallow")) {
		seen.view, seen.err = b.lookOnce(ctx, "--deepen=256")
		if isStop(seen.err) {
			seen.view, seen.err = b.lookOnce(ctx, wholeHistory)
		}
	} else if isStop(seen.err) {
		seen.view, seen.err = b.lookOnce(ctx)
	}
	if ctx.Err() == nil {
		b.latest = seen
	}
	return seen.view, seen.err
}

const wholeHistory = "--depth=2147483647" // as --unshallow, but no error if the clone is complete by now

func isStop(err error) bool { return is[*StoppedError](err) }

func (b *Branch) lookOnce(ctx context.Context, fetchOptions ...string) (v view, err error) {
	t, err := b.readTip(ctx)
	if err != nil {
		return v, err
	}
	if v, err = b.fetchView(ctx, fetchOptions...); err != nil {
		return v, err
	}
	v.tip = t
	if v.head != "" && t.Commit != "" {
		if v.holdsTip, err = b.clone.contains(ctx, v.head, t.Commit); err != nil {
			return v, err
		}
	}
	if err := b.judge(ctx, v); err != nil {
		return v, err
	}
	b.followed = t
	if v.holdsTip {
		b.onBranch.Store(t.Commit)
	}
	return v, nil
}

// mirror is where a process keeps its copies of the remote's refs. Processes that shared them would race for their locks.
func mirror(home string) string { return "refs/raftboard-seen/" + filepath.Base(home) + "/" }

// fetchView returns a view without a tip.
func (b *Branch) fetchView(ctx context.Context, options ...string) (v view, err error) {
	here := mirror(b.home)
	// The refspecs follow the options on git's command line.
	for _, kind := range []string{startRefs, landingRefs, checkRefs} {
		options = append(options, "+"+b.refs()+kind+"*:"+here+kind+"*")
	}
	// With a star, a branch that does not exist is no error.
	if err := b.clone.fetch(ctx, append(options, "+"+b.head()+"*:"+here+"head*")...); err != nil {
		return v, fmt.Errorf("cannot fetch from %s: %w", b.clone.remoteName(), err)
	}
	v.refs, err = b.clone.localRefs(ctx, here)
	v.head = v.refs["head"]
	// Without a remote, the branch is the clone's own. If it has moved from the last tip, find out who has it checked out.
	if err == nil && b.clone.remote == "" && v.head != b.onBranch.Load() {
		if dir, err := b.checkedOutIn(ctx); err != nil || isTree(dir) {
			// A command has the branch checked out in its work tree. Its commits there must not be taken for a person's pushes.
			return v, cmp.Or(err, errCheckedOut)
		}
	}
	return v, err
}

var errCheckedOut = errors.New("a command has checked out the branch itself, so landing waits until it ends")

// checkedOutIn is the work tree that has the clone's own branch of that name, or "".
func (b *Branch) checkedOutIn(ctx context.Context) (string, error) {
	return b.clone.run(ctx, "for-each-ref", "--format=%(worktreepath)", b.head())
}

const (
	otherRepository = "its tip on the board belongs to another repository"
	wasRestored     = "the board was restored or forked, so its items may not match the branch; a fork should use another one"
)

// judge returns a *StoppedError unless workers may follow the tip.
func (b *Branch) judge(ctx context.Context, v view) error {
	t := v.tip
	switch refused := b.refusedMerge.Load(); {
	case t.stored == nil:
		return &StoppedError{Branch: b.Name, Cause: "the board has forgotten its tip", NextStep: "To go on from the branch as it is, start a worker again"}
	case t.Commit == "":
		return b.stop(v, "the board has no valid tip for it")
	case t.Incarnation != b.Board.Incarnation():
		return b.stop(v, wasRestored)
	case v.refs[startRefs+t.Start] == "":
		return b.stop(v, otherRepository)
	case v.head == "":
		return b.stop(v, "the branch was deleted")
	case refused.standsFor(v):
		return refused.stop
	}
	// b.followed is the last tip that passed these checks. The new tip must contain it, unless landing was started anew since.
	if b.followed.Start == t.Start {
		if err := b.require(ctx, v, t.Commit, b.followed.Commit, "the tip on the board does not descend from the last one"); err != nil {
			return err
		}
	}
	if v.holdsTip {
		return nil
	}
	// Workers are about to push this commit to the branch. Whoever named it on the board must have the right to push too, which the
	// commit's landing ref on the remote proves.
	kind, id := parseAttemptRef(t.Ref)
	if kind != landingRefs || v.refs[strings.TrimPrefix(t.Ref, b.refs())] != t.Commit {
		return b.stop(v, fmt.Sprintf("the branch does not contain the tip %s: the branch was rewritten, or no worker made that tip", short(t.Commit)))
	}
	item, err := b.readItem(ctx, id.Key)
	if err != nil {
		return err
	}
	stillRuns := id.holds(item.Lease)
	endedOtherwise := id.ending(item.Lease) != 0 && !id.completed(item.Lease) // 0 means that the item lists no such ending
	if stillRuns || endedOtherwise {
		return b.stop(v, "the tip on the board is the work of an attempt that did not complete "+id.Key)
	}
	// The branch must contain the commit on which the tip was built.
	return b.require(ctx, v, v.head, t.Commit+"^", "the branch was rewritten")
}

// require returns a *StoppedError with the given cause, unless descendant has commit in its history.
func (b *Branch) require(ctx context.Context, v view, descendant, commit, cause string) error {
	if found, err := b.clone.contains(ctx, descendant, commit); found || err != nil {
		return err
	}
	return b.stop(v, cause)
}

func (b *Branch) stop(v view, cause string) *StoppedError {
	next := "To go on from the branch as it is, run this in a clone: "
	if v.head == "" {
		next = "To begin the branch again at a clone's HEAD, run this there: "
	}
	next += b.ResumeHint
	if cause == wasRestored {
		next = "If the branch has items that the board would run again, add --mark-done to the following command. " + next
	}
	return &StoppedError{Branch: b.Name, Cause: cause, NextStep: next, id: string(v.tip.stored) + v.head}
}

const inLine, outsideLine = true, false

// advance returns a view in which the branch contains the tip. Outside the landing line, it returns errNeedsLine rather than run a check.
func (b *Branch) advance(ctx context.Context, isInLine bool, slot int) (view, error) {
	var refused error
	for n := 0; ; n++ {
		v, err := b.look(ctx)
		if err != nil || v.holdsTip {
			return v, err
		}
		// The first few refusals are retried, because the push may only have lost a race with another worker or a person.
		if n >= 3 && refused != nil {
			return v, b.explainRefusal(v, refused)
		}
		canFastForward, err := b.clone.contains(ctx, v.tip.Commit, v.head)
		commit := v.tip.Commit
		if err == nil && !canFastForward {
			if needsCheck := b.Check != "" || v.tip.Checked; needsCheck && !isInLine {
				return v, errNeedsLine
			}
			commit, err = b.merge(ctx, v, slot)
		}
		if err != nil {
			return v, err
		}
		refused = b.publish(ctx, v.head, commit, v.tip)
	}
}

// explainRefusal returns the error for a refused push of the tip. If a rule of the server forbids the push, that is a StoppedError,
// which leads to a question to a person.
func (b *Branch) explainRefusal(v view, refused error) error {
	if !forbiddenPush.MatchString(refused.Error()) || b.clone.remote == "" {
		return fmt.Errorf("cannot move %s to its tip: %w", b.Name, refused)
	}
	stop := b.stop(v, fmt.Sprintf("%s refuses to move it to its tip %s: %s", b.clone.remote, short(v.tip.Commit), cut(b.Mask(refused.Error()), 600)))
	stop.NextStep = "Allow that push. " + stop.NextStep
	stop.mayPass = true
	return stop
}

// publish fast-forwards the branch to commit, which contains the tip. from is the head that the branch is expected to have. The same
// push deletes the tip's landing ref and the needless refs. The push forces nothing. It uses --force-with-lease only to fail if the
// branch or the landing ref has changed, so that it never puts back what a person has taken off the branch.
func (b *Branch) publish(ctx context.Context, from, commit string, t tip, needless ...string) error {
	move := []string{"--force-with-lease=" + b.head() + ":" + from, commit + ":" + b.head()}
	all := slices.Concat(move, []string{"--no-verify", "--atomic", "--force-with-lease=" + t.Ref + ":" + t.Commit, ":" + t.Ref})
	for _, ref := range needless {
		all = append(all, ":"+ref)
	}
	rejected, err := b.clone.pushFrom(ctx, b.clone.git, all...)
	// Some servers refuse atomic pushes or deletions. Then move only the branch, and leave the other refs to the sweep.
	if statusOf(err) > 0 && (strings.Contains(err.Error(), "--atomic") || forbiddenPush.MatchString(rejected[t.Ref])) {
		if err = b.clone.moveRefs(ctx, move...); err == nil {
			concurrent.Notify(b.sweepNow)
		}
	}
	if err == nil {
		b.onBranch.Store(t.Commit)
	}
	return err
}

// someOf names the first few files.
func someOf(files []string) string {
	const named = 8
	text := strings.ToValidUTF8(strings.Join(files[:min(len(files), named)], ", "), "?")
	if len(files) > named {
		text += fmt.Sprintf(" and %d more", len(files)-named)
	}
	return text
}
