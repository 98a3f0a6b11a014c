package land

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
)

// A command may use Git itself: it may commit, amend, pull, merge, stash or switch branches. This file works out from
// the reflog what it did, so that its changes can become one commit on the right base. It also undoes the command's
// changes to the branches that all work trees of the clone share.

// rewind detaches HEAD at the commit that the command's work builds on, and leaves the files. It notes the messages of the
// command's commits, and what the command has merged, or has begun to merge. merging has the commits of an unfinished merge.
func (a *attempt) rewind(ctx context.Context, d *draft, merging []string) error {
	t := a.tree
	q := t.git.inquire(ctx)
	if exists(t.own("rebase-merge")) || exists(t.own("rebase-apply")) {
		return errors.New("the command has left a rebase unfinished")
	}
	q.err = t.reclaim()
	t.restoreBranches(q)
	*d = draft{base: t.Start}
	t.Merged = nil
	if moved := q.commitOf("HEAD") != t.Start; q.err == nil && (moved || len(merging) > 0) {
		var newest string
		newest, q.err = a.newestHead(ctx) // the command may have pulled
		d.base = t.baseOfWork(q, cmp.Or(newest, t.Start))
		if d.base == "" {
			return cmp.Or(q.err, errors.New("the command has switched to a branch that shares no history with "+a.Name))
		}
		commits := append([]string{d.base + "..HEAD"}, merging...)
		mayHaveMerged := len(merging) > 0 || slices.ContainsFunc(q.movesOf("HEAD"), isMerge) ||
			q.run("rev-list", "-1", "--merges", commits[0], "--") != ""
		if mayHaveMerged && q.err == nil {
			t.Merged, q.err = a.findMerged(ctx, commits)
		}
		a.noteCommitMessages(q, d, commits)
	}
	q.run("update-ref", "--no-deref", "HEAD", d.base)
	return q.err
}

// noteCommitMessages adds the messages of the command's own commits to the draft, the oldest first. It leaves out what was merged.
func (a *attempt) noteCommitMessages(q *inquiry, d *draft, commits []string) {
	baseMessage := q.messageOf(d.base)
	log := []string{"log", "-z", "--reverse", "--no-merges", "--max-count=50", "--format=%B"}
	for i, text := range q.fields(slices.Concat(log, commits, []string{"--not"}, a.tree.Merged, []string{"--"})...) {
		if i == 0 { // if the first commit amends the base, it may repeat the base's message
			text = strings.TrimPrefix(text, baseMessage+"\n")
		}
		if text = plainText(a.Mask(text)); text != "" {
			d.messages = append(d.messages, text)
		}
	}
}

// newestHead returns the head of the branch on the remote, even if landing has to wait.
func (b *Branch) newestHead(ctx context.Context) (string, error) {
	v, err := b.look(ctx)
	if isStop(err) || errors.Is(err, errCheckedOut) {
		err = nil
	}
	return v.head, err
}

// restoreBranches detaches HEAD, and takes the command's commits off the clone's branches. All work trees share those branches, so the
// commits would land with the next command that checks one out. Without a remote, the commits could even be on the branch that the work
// is to land on.
func (t *tree) restoreBranches(q *inquiry) {
	// The moves come newest first. So the moves before a checkout in the list, back to the previous checkout in the list, happened
	// on the branch that it checked out. lastOnBranch is the index of the newest of them.
	moves := q.movesOf("HEAD")
	lastOnBranch := 0
	for i, move := range moves {
		if !strings.HasPrefix(move.how, "checkout: ") {
			continue
		}
		head := moves[0].to
		// name is what the command checked out, and ended is the commit at which it left that branch, or at which it finished.
		name := move.how[strings.LastIndex(move.how, " ")+1:]
		ended := moves[lastOnBranch].to
		lastOnBranch = i + 1
		// If HEAD lacks these commits, the branch is the only place that has them, so it stays as it is. The branch that the work lands
		// on is restored in any case.
		if !q.contains(head, ended) && name != t.Branch {
			continue
		}
		q.run("update-ref", "--no-deref", "HEAD", head)
		t.restoreBranch(q, name, move.to, ended)
	}
}

// restoreBranch undoes what the command did to a branch that it checked out at the commit began, and left at the commit ended.
func (t *tree) restoreBranch(q *inquiry, name, began, ended string) {
	ref := "refs/heads/" + name
	if q.run("for-each-ref", "--format=%(refname) %(objectname)", ref) != ref+" "+ended {
		return // it is no branch, or somebody else has moved it since
	}
	createdByCommand := q.contains(t.Start, began) && t.Branches[name] == ""
	if createdByCommand {
		q.run("update-ref", "-d", ref, ended)
		return
	}
	q.run("update-ref", ref, t.beforeCheckout(q, name, began), ended)
}

// beforeCheckout is where a branch was before the command checked it out at a commit, perhaps with "git checkout -B".
func (t *tree) beforeCheckout(q *inquiry, branch, at string) string {
	moves := q.movesOf("refs/heads/" + branch)
	i := slices.IndexFunc(moves, func(move refMove) bool { return move.to == at })
	if before := t.Branches[branch]; i >= 0 && strings.HasPrefix(moves[i].how, "branch: Reset to") && before != "" {
		return before
	}
	return at
}

// findStranded keeps an item from being done if the command has left its changes on another branch or in the stash.
// It brings those files back, so that they are saved.
func (t *tree) findStranded(ctx context.Context, work []change) error {
	q := t.git.inquire(ctx)
	inWork := map[string]bool{}
	for _, c := range work {
		inWork[c.path] = true
	}
	for commit, where := range t.leftBehind(q) {
		forkPoint := cmp.Or(q.lookUp("merge-base", t.Start, commit), commit)
		left := q.fields("diff", "-z", "--name-only", "--no-renames", forkPoint, commit, "--")
		// If the work touches one of these files, the command has carried the changes over.
		carriedOver := slices.ContainsFunc(left, func(path string) bool { return inWork[path] })
		if len(left) > 0 && !carriedOver {
			err := t.git.reading(strings.Join(left, "\x00")).do(ctx, "--literal-pathspecs", "restore", "--source="+commit, "--pathspec-from-file=-", "--pathspec-file-nul")
			return errors.Join(errors.New("the command "+where+"; only what is checked out at the end lands"), err)
		}
	}
	return q.err
}

// leftBehind finds the commits that may hold changes which the command has left on another branch or in the stash. It
// maps each to a description of what the command did.
func (t *tree) leftBehind(q *inquiry) map[string]string {
	found, visited := map[string]string{}, map[string]bool{t.Start: true}
	moves := q.movesOf("HEAD")
	for i, move := range moves {
		visited[move.to] = true
		if strings.HasPrefix(move.how, "commit") && leftByCheckout(moves[:i], move.to) {
			found[move.to] = "has committed its work and then left that branch"
		}
	}
	// "git stash" writes ORIG_HEAD, which noteShared has removed. If it is still missing, any new stash entry is from another tree.
	if !exists(t.own("ORIG_HEAD")) {
		return found
	}
	for _, entry := range q.movesOf("refs/stash") {
		if !slices.Contains(t.stash, entry) && visited[q.commitOf(entry.to+"^")] {
			found[entry.to] = "has left its work in the clone's stash"
		}
	}
	return found
}

// noteShared records the state of what the command can change beyond the files that Git tracks.
func (t *tree) noteShared(ctx context.Context) (err error) {
	_ = os.Remove(t.own("ORIG_HEAD")) // it may be missing
	q := t.git.inquire(ctx)
	t.stash = q.movesOf("refs/stash")
	if t.Branches, err = t.git.localRefs(ctx, "refs/heads/"); err == nil {
		t.submodules, err = t.inSubmodules(ctx, showChanges)
	}
	if err == nil {
		t.ignoredBefore, err = t.listIgnored(ctx)
	}
	return cmp.Or(q.err, err)
}

// leftByCheckout tells whether HEAD moved away from a commit by a checkout. A reset does not count, because it throws
// the commit away on purpose.
func leftByCheckout(later []refMove, commit string) bool {
	for _, move := range slices.Backward(later) {
		if move.to != commit {
			return strings.HasPrefix(move.how, "checkout")
		}
	}
	return false
}

// baseOfWork returns the commit from which the tree's files came, or "" if there is none. If the command checked out a
// commit older than t.Start, the older one is the base, or the work would undo what has landed since. An amended commit
// also has an older parent, but amending leaves the files alone, so the base then stays t.Start.
func (t *tree) baseOfWork(q *inquiry, newest string) string {
	if q.commitOf("HEAD") == "" {
		return ""
	}
	common := q.lookUp("merge-base", "HEAD", t.Start, newest)
	// buildsOnStart tells whether a commit is t.Start or one of its descendants.
	buildsOnStart := func(commit string) bool { return q.contains(commit, t.Start) }
	if common != "" && buildsOnStart(common) {
		return common
	}
	// Only the moves that took HEAD off t.Start and its descendants matter.
	moves := slices.DeleteFunc(q.movesOf("HEAD"), func(move refMove) bool { return buildsOnStart(move.to) })
	// Every move but a commit may have changed the files. That includes each reset, because the reflog does not say whether it was hard.
	broughtFiles := func(move refMove) bool {
		return !strings.HasPrefix(move.how, "commit") || strings.HasPrefix(move.how, "commit (initial)")
	}
	if len(moves) == 0 || slices.ContainsFunc(moves, broughtFiles) {
		return common
	}
	return t.Start
}
