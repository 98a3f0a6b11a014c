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
	"raftboard/internal/lazyregexp"
	wirepb "raftboard/transport/pb"
)

// Start prepares this worker for landing, and fails if it could not land. If the board has no tip for the branch yet, which is the
// commit that the branch must contain, Start stores one. It also cleans up after dead workers. If landing is merely stopped until a
// person acts, Start only warns.
func (b *Branch) Start(ctx context.Context) error {
	if err := b.checkBoard(ctx); err != nil {
		return err
	}
	b.sweepHomes(ctx)
	if dir, err := b.checkedOutIn(ctx); err != nil {
		return err
	} else if b.clone.remote == "" && dir != "" && !isTree(dir) {
		return exitcode.Usagef("name another branch, or switch away from this one",
			"%s is checked out, and this clone has no remote, so landing would change your checkout", b.Name)
	}
	t, err := b.readTip(ctx)
	if err == nil && t.stored == nil {
		var s State
		s, err = b.stateAt(ctx, t)
		if err == nil && s.Stopped != nil {
			// The board has no tip, yet the branch has items that this board would run again. So the board comes from a backup
			// that was made before the first tip. A false incarnation in the new tip makes all workers stop, as they would
			// after the restore of a backup with a tip.
			err = b.begin(ctx, t, "before the restore", baseline{})
		} else if err == nil {
			err = b.begin(ctx, t, b.Board.Incarnation(), baseline{})
		}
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
	// If landing has stopped, sweepRefs returns that error, so this also warns of the stop.
	b.warn(ctx, b.sweepRefs(ctx))
	return nil
}

// checkBoard tests that the login allows landing. Opening a loop also creates the board if it is new,
// and so gives it the incarnation that the names of the refs depend on.
func (b *Branch) checkBoard(ctx context.Context) error {
	loop, err := b.Board.OpenLoop(ctx, client.LoopOptions{Label: "work"})
	if err == nil {
		// One transaction creates a trial pointer and removes it again.
		create := b.move("git-trial/", nil, []byte("0"))
		remove := b.move("git-trial/", []byte("0"), nil)
		err = cmp.Or(b.apply(ctx, create, remove), loop.Close(ctx))
	}
	if errors.Is(err, client.ErrForbidden) {
		return &exitcode.Error{Status: exitcode.Forbidden, Msg: "landing needs a login that may write to the whole board: " + err.Error(),
			Hint: "use a token with the role worker and without --keys"}
	}
	return err
}

// explainRemote adds advice to the error of a Git command, unless it has some already. Other errors stay as they are.
func explainRemote(err error) error {
	if _, explained := errors.AsType[*exitcode.Error](err); explained || statusOf(err) < 0 {
		return err
	}
	return exitcode.Usagef("git fetch, git commit and git push must work here; if one asks for a password, use a credential helper or an ssh agent", "%v", err)
}

// begin starts or resumes landing. It makes the branch if the remote lacks it, pushes a new start ref, and stores the
// branch's head as the tip. The start ref is a ref on the remote with a random name. The tip records that name, which ties it
// to this remote. begin also stores base as the baseline. If base is empty, it stores that head and the present time instead.
func (b *Branch) begin(ctx context.Context, old tip, incarnation string, base baseline) error {
	c := b.clone
	v, err := b.fetchView(ctx)
	if err != nil {
		return err
	}
	var notMade error
	if v.head == "" {
		first, remark, err := b.firstCommit(ctx)
		if err != nil || first == "" {
			return cmp.Or[error](err, exitcode.Usagef("make one: git commit --allow-empty -m Start", "this repository has no commit at which %s could begin", b.Name))
		}
		if _, notMade = b.pushCommit(ctx, first, first+":"+b.head()); notMade == nil { // another worker may make it first
			b.warn(ctx, errors.Join(b.announce(ctx, first, remark), c.uploadLargeFiles(ctx, first)))
		}
	}
	stored, now, err := b.Board.Review(ctx, &wirepb.ReviewQuery{Pointer: baselinePointer + b.Name}, client.ReadOptions{})
	if err != nil {
		return err
	}
	start := randomName()
	newRef := b.refs() + startRefs + start
	if err := b.pushStartRef(ctx, newRef); err != nil {
		return fmt.Errorf("cannot push refs below refs/raftboard/ to %s: %w", c.remoteName(), err)
	}
	// One start ref is deleted at the end: the old one if the new one has replaced it, and otherwise the new one.
	unusedRef := newRef
	v, err = b.fetchView(ctx)
	switch {
	case err != nil:
	case v.refs[startRefs+start] == "":
		err = exitcode.Usagef("use a remote whose URLs for fetch and push lead to one repository", "%s does not show the ref that was pushed to it", c.remoteName())
	case v.head == "":
		err = exitcode.Usagef("name a branch that you may push to", "cannot make the branch %s: %v", b.Name, notMade)
	default:
		base.Start = start
		if base.WallMs == 0 {
			base.Commit, base.WallMs = v.head, now.Wall.UnixMilli()
		} else if base.Dropped {
			base.Drops = append(base.Drops[max(0, len(base.Drops)-maxDrops):], now.Wall.UnixMilli())
		}
		err = b.apply(ctx, b.move(tipPointer, old.stored, asJSON(tip{Commit: v.head, Start: start, Incarnation: incarnation})),
			b.move(baselinePointer, stored.GetPointer().GetValue(), asJSON(base)))
		if err == nil && v.refs[startRefs+old.Start] != "" {
			unusedRef = b.refs() + startRefs + old.Start
		} else if !errors.Is(err, errTipMoved) && !isFinal(err) {
			// The board has stored the new tip, or may have, so the new ref must stay.
			return err
		}
	}
	b.warn(ctx, c.moveRefs(ctx, ":"+unusedRef))
	return err
}

// pushStartRef points ref at an empty commit. That commit has no parent, so that a shallow clone need not fetch any history for it.
func (b *Branch) pushStartRef(ctx context.Context, ref string) error {
	emptyTree, err := b.clone.run(ctx, "mktree")
	if err != nil {
		return err
	}
	commit, err := b.clone.commitTree(ctx, emptyTree, "chore: start landing on "+b.Name)
	if err != nil {
		return err
	}
	return b.clone.moveRefs(ctx, commit+":"+ref)
}

// firstCommit is where a new branch begins: at the clone's own branch of that name if the user has prepared one, and else at HEAD.
func (b *Branch) firstCommit(ctx context.Context) (commit, remark string, err error) {
	q := b.clone.inquire(ctx)
	own, head := q.commitOf(b.head()), q.commitOf("HEAD")
	switch {
	case own == "" || head == "":
	case !b.isLeftOver(q):
		if own != head {
			remark = ", where this clone's own branch of that name is"
		}
	case q.run("branch", "--show-current") == b.Name:
		remark = ", which brings back the deleted branch, because you still have it checked out"
	default:
		own, remark = "", ", which is HEAD; this clone's own branch of that name only remains from a deleted one"
	}
	return cmp.Or(own, head), remark, q.err
}

// isLeftOver tells whether the clone's own branch is only a copy of a branch that the remote once had, as remains when
// a person has checked it out for a review. A new branch must not begin there.
func (b *Branch) isLeftOver(q *inquiry) bool {
	tracks := q.lookUp("config", "branch."+b.Name+".merge") == b.head()
	// copies matches the reflog entries in which the branch was taken from the remote.
	copies := regexp.MustCompile(`^(clone:|(fetch|pull) .*[ +]` + regexp.QuoteMeta(b.Name) + `\b[ :]|.*[ /]` + regexp.QuoteMeta(b.clone.remote+"/"+b.Name) + `(:|$))`)
	for _, move := range q.movesOf(b.head()) {
		switch {
		case copies.MatchString(move.how) || tracks && plainPull.MatchString(move.how):
			return b.endsWithReview(q, move.to)
		case strings.HasPrefix(move.how, "branch: "), strings.HasPrefix(move.how, "reset: ") && !strings.Contains(move.how, " to HEAD"):
			return false
		}
	}
	return tracks // the reflog has expired
}

// endsWithReview tells whether the local commits on top of copied were only part of a review, and prepare no new work.
// That is so if HEAD has their changes. It is also so if HEAD has since changed their files together with most other
// files of the branch, as a squash merge does.
func (b *Branch) endsWithReview(q *inquiry, copied string) bool {
	changedFrom := func(commit string) []string {
		return q.fields("diff-tree", "-r", "-z", "--name-only", commit, b.head(), "--")
	}
	// lacking lists the files that the local commits have changed, and in which HEAD differs from the branch.
	lacking := common(changedFrom(copied), changedFrom("HEAD"))
	if len(lacking) == 0 || q.contains("HEAD", b.head()) {
		return true
	}
	branchFiles := changedFrom(cmp.Or(q.lookUp("merge-base", "HEAD", b.head()), "HEAD"))
	lastCommitTime := q.run("log", "-1", "--format=%cI", b.head(), "--")
	changedSince := q.fields("log", "-z", "--format=", "--name-only", "--no-renames", "--since="+lastCommitTime, b.head()+"..HEAD", "--")
	return len(without(lacking, changedSince)) == 0 && 2*len(common(branchFiles, changedSince)) > len(branchFiles)
}

var plainPull = lazyregexp.New(`^pull( -\S+)*: Fast-forward`) // constant: in a reflog

// announce says where a new branch begins. Nobody pulls in a worker's clone, so its HEAD is often out of date.
func (b *Branch) announce(ctx context.Context, first, remark string) error {
	q := b.clone.inquire(ctx)
	b.Say(fmt.Sprintf("made the branch %s at %s%s", b.Name, cmp.Or(q.run("log", "-1", "--format=%h (%s)", first, "--"), short(first)), remark))
	upstream := q.lookUp("config", "branch."+q.run("branch", "--show-current")+".merge")
	if !strings.HasPrefix(upstream, "refs/") {
		return q.err
	}
	refs, err := b.clone.remoteRefs(ctx, upstream)
	if !q.contains(first, cmp.Or(refs[""], first)) && q.err == nil {
		b.Warn(fmt.Sprintf("warning: this clone is behind %s on %s, so %s lacks the newest commits; merge them into it and push",
			strings.TrimPrefix(upstream, "refs/heads/"), b.clone.remoteName(), b.Name))
	}
	return cmp.Or(err, q.err)
}

// constant: how servers word that a rule forbids a push.
var forbiddenPush = lazyregexp.New(`(?i)remote rejected.*(declined|protect|denied|deny|prohibit|permi|not allowed|checked out)`)

// checkPush finds out whether the server would accept a push to the branch, without changing the branch. A dry run would not reach the
// server's rules. So it pushes an empty commit in one atomic push together with a ref that cannot exist. The server applies its rules
// first, and only then rejects that ref and with it the whole push.
func (b *Branch) checkPush(ctx context.Context, v view) error {
	trial, err := b.clone.trialCommit(ctx, v.head)
	if err != nil {
		return err
	}
	rejected, err := b.pushCommit(ctx, trial, "--atomic", trial+":"+b.head(), trial+":"+b.refs()+startRefs+v.tip.Start+"/trial")
	switch {
	case forbiddenPush.MatchString(rejected[b.head()]):
		return exitcode.Usagef("name a branch that you may push to, and merge that after a review", "%s refuses pushes to %s: %v", b.clone.remoteName(), b.Name, err)
	// No rule has objected, or the server has no atomic pushes and so cannot be tested.
	case err == nil || len(rejected) > 0 || strings.Contains(err.Error(), "--atomic"):
		return nil
	case statusOf(err) == 1 && b.clone.hasPushHook():
		return exitcode.Usagef("mend what the hook says, or name another branch", "the pre-push hook refuses a push to %s: %v", b.Name, err)
	}
	return fmt.Errorf("cannot push to %s: %w", b.clone.remoteName(), err)
}

const trialMessage = "chore: try whether raftboard may push"

func (c *clone) trialCommit(ctx context.Context, parent string) (string, error) {
	return c.commitTree(ctx, parent+"^{tree}", trialMessage, parent)
}
