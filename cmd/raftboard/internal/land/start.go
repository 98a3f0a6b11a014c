package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
)

// Start refuses a worker that could not land, gives a new branch its tip, and sweeps up after dead workers.
// If landing has only stopped, it warns.
func (b *Branch) Start(ctx context.Context) error {
	if err := b.checkBoard(ctx); err != nil {
		return err
	}
	b.sweepHomes(ctx)
	if dir := b.checkedOutIn(ctx); b.clone.remote == "" && dir != "" && !isTree(dir) {
		return exitcode.Usagef("name another branch, or switch away from this one",
			"%s is checked out, and this clone has no remote, so landing would change your checkout", b.Name)
	}
	t, err := b.readTip(ctx)
	if err == nil && t.stored == nil {
		err = b.begin(ctx, t)
	}
	if err != nil && !errors.Is(err, errTipMoved) { // another worker may have been faster
		return explainRemote(err)
	}
	v, err := b.look(ctx)
	if stop, is := errors.AsType[*StoppedError](err); is && stop.Cause == otherRepository {
		return exitcode.Usagef("use a clone of the other workers' remote, or another branch; if the repository has moved, run "+b.ResumeHint,
			"the board lands %s in another repository than %s", b.Name, cmp.Or(b.clone.remote, "this one, which has no remote"))
	}
	if err == nil {
		err = cmp.Or(b.checkPush(ctx, v), b.checkCommitHook(ctx, v.head))
	}
	if err != nil && !isStop(err) && !errors.Is(err, errCheckedOut) {
		return explainRemote(err)
	}
	b.warn(ctx, b.sweepRefs(ctx)) // also of a stop
	return nil
}

// checkBoard tries what landing needs. Its loop also creates a new board, which has no incarnation before.
func (b *Branch) checkBoard(ctx context.Context) error {
	loop, err := b.Board.OpenLoop(ctx, client.LoopOptions{Label: "work"})
	if err == nil {
		err = cmp.Or(b.apply(ctx, b.move("git-trial/", nil, []byte("0")), b.move("git-trial/", []byte("0"), nil)), loop.Close(ctx))
	}
	switch {
	case errors.Is(err, client.ErrForbidden):
		return &exitcode.Error{Status: exitcode.Forbidden, Msg: "landing needs a login that may write to the whole board: " + err.Error(),
			Hint: "use a token with the role worker and without --keys"}
	case errors.Is(err, client.ErrNotActive):
		refused, _ := errors.AsType[*client.Error](err)
		refused.Result.Message = "landing on a Git branch needs feature level 4"
	}
	return err
}

func explainRemote(err error) error {
	if _, explained := errors.AsType[*exitcode.Error](err); explained || statusOf(err) < 0 {
		return err
	}
	return exitcode.Usagef("git fetch, git commit and git push must work here; if one asks for a password, use a credential helper or an ssh agent", "%v", err)
}

// begin makes the branch's head the tip, and first makes the branch if the remote lacks it.
func (b *Branch) begin(ctx context.Context, old tip) error {
	c := b.clone
	v, err := b.fetchView(ctx)
	if err != nil {
		return err
	}
	var notMade error
	if v.head == "" {
		first := cmp.Or(c.commitOf(ctx, b.head()), c.commitOf(ctx, "HEAD"))
		if first == "" {
			return exitcode.Usagef("make one: git commit --allow-empty -m Start", "this repository has no commit at which %s could begin", b.Name)
		}
		if _, notMade = b.pushCommit(ctx, first, first+":"+b.head()); notMade == nil { // another worker may make it first
			b.announce(ctx, first)
		}
	}
	start := randomName()
	ref := b.refs() + startRefs + start
	empty, err := c.run(ctx, "mktree")
	if err == nil { // it has no history, which a shallow clone would have to fetch
		empty, err = c.commitTree(ctx, empty, "", "chore: start landing on "+b.Name)
	}
	if err == nil {
		err = c.moveRefs(ctx, empty+":"+ref)
	}
	if err != nil {
		return fmt.Errorf("cannot push refs below refs/raftboard/ to %s: %w", c.remoteName(), err)
	}
	switch v, err = b.fetchView(ctx); {
	case err != nil:
	case v.refs[startRefs+start] == "":
		err = exitcode.Usagef("use a remote whose URLs for fetch and push lead to one repository", "%s does not show the ref that was pushed to it", c.remoteName())
	case v.head == "":
		err = exitcode.Usagef("name a branch that you may push to", "cannot make the branch %s: %v", b.Name, notMade)
	default:
		err = b.apply(ctx, b.move(tipPointer, old.stored, asJSON(tip{Commit: v.head, Start: start, Incarnation: b.Board.Incarnation()})))
		if err == nil && v.refs[startRefs+old.Start] != "" {
			ref = b.refs() + startRefs + old.Start
		} else if !errors.Is(err, errTipMoved) && !isFinal(err) { // the board may have taken it
			return err
		}
	}
	b.warn(ctx, c.moveRefs(ctx, ":"+ref))
	return err
}

// announce says where a new branch begins. Nobody pulls in a worker's clone, so its HEAD is often out of date.
func (b *Branch) announce(ctx context.Context, first string) {
	b.Say(fmt.Sprintf("made the branch %s at %s", b.Name, b.clone.value(ctx, "log", "-1", "--format=%h (%s)", first, "--")))
	upstream := b.clone.value(ctx, "config", "branch."+b.clone.value(ctx, "branch", "--show-current")+".merge")
	if !strings.HasPrefix(upstream, "refs/") {
		return
	}
	refs, _ := b.clone.remoteRefs(ctx, upstream) // the next push reports a remote that is down
	if current, _ := b.clone.contains(ctx, first, cmp.Or(refs[""], first)); !current {
		b.Warn(fmt.Sprintf("warning: this clone is behind %s on %s, so %s lacks the newest commits; merge them into it and push",
			strings.TrimPrefix(upstream, "refs/heads/"), b.clone.remoteName(), b.Name))
	}
}

// constant: how servers word that a rule forbids a push.
var forbiddenPush = regexp.MustCompile(`(?i)remote rejected.*(declined|protect|denied|deny|prohibit|permi|not allowed|checked out)`)

// checkPush finds out whether the branch takes a push, without changing it. A dry run would not reach the server's rules.
// So it pushes an empty commit atomically with a ref that cannot exist, which the server notices only after those rules.
func (b *Branch) checkPush(ctx context.Context, v view) error {
	trial, err := b.clone.trialCommit(ctx, v.head)
	if err != nil {
		return err
	}
	rejected, err := b.pushCommit(ctx, trial, "--atomic", trial+":"+b.head(), trial+":"+b.refs()+startRefs+v.tip.Start+"/trial")
	switch {
	case forbiddenPush.MatchString(rejected[b.head()]):
		return exitcode.Usagef("name a branch that you may push to, and merge that after a review", "%s refuses pushes to %s: %v", b.clone.remoteName(), b.Name, err)
	case err == nil || len(rejected) > 0 || strings.Contains(err.Error(), "--atomic"):
		return nil
	case statusOf(err) == 1 && b.clone.hasPushHook():
		return exitcode.Usagef("mend what the hook says, or name another branch", "the pre-push hook refuses a push to %s: %v", b.Name, err)
	}
	return fmt.Errorf("cannot push to %s: %w", b.clone.remoteName(), err)
}

func (c *clone) trialCommit(ctx context.Context, parent string) (string, error) {
	return c.commitTree(ctx, parent+"^{tree}", parent, "chore: try whether raftboard may push")
}
