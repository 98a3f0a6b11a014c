package land

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
)

// refMove is an entry of a reflog.
type refMove struct{ to, how string }

func (t *tree) movesOf(ctx context.Context, ref string) (moves []refMove) {
	for line := range strings.Lines(t.git.value(ctx, "log", "--walk-reflogs", "--format=%H %gs", ref, "--")) {
		to, how, _ := strings.Cut(strings.TrimSpace(line), " ")
		moves = append(moves, refMove{to, how})
	}
	return moves
}

// rewind detaches HEAD at the commit that the command's work builds on, and leaves the files. It also returns the
// messages of the command's commits.
func (a *attempt) rewind(ctx context.Context) (base, messages string, err error) {
	t := a.tree
	if exists(t.own("rebase-merge")) || exists(t.own("rebase-apply")) {
		return "", "", errors.New("the command has left a rebase unfinished")
	}
	t.restoreBranches(ctx)
	if base = t.Start; t.git.commitOf(ctx, "HEAD") != base {
		v, _ := a.look(ctx) // it may have pulled; without an answer, that part of its work merges as a repeat
		if base = t.baseOfWork(ctx, cmp.Or(v.head, t.Start)); base == "" {
			return "", "", errors.New("the command has switched to a branch that shares no history with " + a.Name)
		}
		messages = t.git.value(ctx, "log", "--reverse", "--no-merges", "--max-count=50", "--format=%B", base+"..HEAD", "--")
		messages = strings.TrimSpace(strings.TrimPrefix(messages, t.git.value(ctx, "log", "-1", "--format=%B", base, "--"))) // if it has amended that one
	}
	return base, messages, t.git.do(ctx, "update-ref", "--no-deref", "HEAD", base)
}

// restoreBranches detaches HEAD, and takes the command's commits off the clone's branches. All trees share those, so the
// commits would land with the next command that goes there. Without a remote, they could even be on the branch itself.
func (t *tree) restoreBranches(ctx context.Context) {
	moves, last := t.movesOf(ctx, "HEAD"), 0
	for i, move := range moves { // the newest first
		if !strings.HasPrefix(move.how, "checkout: ") {
			continue
		}
		name, ended := move.how[strings.LastIndex(move.how, " ")+1:], moves[last].to
		last = i + 1
		if inWork, _ := t.git.contains(ctx, moves[0].to, ended); !inWork && name != t.Branch { // only that branch has them
			continue
		}
		// These fail if the name is no branch, or if somebody else has moved it since.
		_ = t.git.do(ctx, "update-ref", "--no-deref", "HEAD", moves[0].to)
		if known, _ := t.git.contains(ctx, t.Start, move.to); known && t.Branches[name] == "" {
			_ = t.git.do(ctx, "update-ref", "-d", "refs/heads/"+name, ended)
		} else {
			_ = t.git.do(ctx, "update-ref", "refs/heads/"+name, t.beforeCheckout(ctx, name, move.to), ended)
		}
	}
}

// beforeCheckout is where a branch was before the command checked it out at a commit, perhaps with "git checkout -B".
func (t *tree) beforeCheckout(ctx context.Context, branch, at string) string {
	moves := t.movesOf(ctx, "refs/heads/"+branch)
	i := slices.IndexFunc(moves, func(move refMove) bool { return move.to == at })
	if before := t.Branches[branch]; i >= 0 && strings.HasPrefix(moves[i].how, "branch: Reset to") && before != "" {
		return before
	}
	return at
}

// findStranded keeps an item from being done if the command has left its changes on another branch or in the stash.
// It brings those files back, so that they are saved.
func (t *tree) findStranded(ctx context.Context, work []change) error {
	inWork := map[string]bool{}
	for _, c := range work {
		inWork[c.path] = true
	}
	for commit, where := range t.leftBehind(ctx) {
		left, _ := t.git.paths(ctx, "diff", "-z", "--name-only", "--no-renames", t.Start+"..."+commit, "--")
		if len(left) > 0 && !slices.ContainsFunc(left, func(path string) bool { return inWork[path] }) { // else it has taken them along
			err := t.git.reading(strings.Join(left, "\x00")).do(ctx, "--literal-pathspecs", "restore", "--source="+commit, "--pathspec-from-file=-", "--pathspec-file-nul")
			return errors.Join(errors.New("the command "+where+"; only what is checked out at the end lands"), err)
		}
	}
	return nil
}

// leftBehind says of each commit that may hold such changes what the command did.
func (t *tree) leftBehind(ctx context.Context) map[string]string {
	found, visited := map[string]string{}, map[string]bool{t.Start: true}
	moves := t.movesOf(ctx, "HEAD")
	for i, move := range moves {
		if visited[move.to] = true; strings.HasPrefix(move.how, "commit") && leftByCheckout(moves[:i], move.to) {
			found[move.to] = "has committed its work and then left that branch"
		}
	}
	if !exists(t.own("ORIG_HEAD")) { // "git stash" writes it, so any new entry is from another tree
		return found
	}
	for entry := range strings.Lines(t.listStash(ctx)) {
		if commits := strings.Fields(entry); len(commits) > 1 && visited[commits[1]] && !strings.Contains(t.stash, commits[0]) {
			found[commits[0]] = "has left its work in the clone's stash"
		}
	}
	return found
}

func (t *tree) listStash(ctx context.Context) string {
	return t.git.value(ctx, "log", "--walk-reflogs", "--format=%H %P", "refs/stash", "--")
}

// noteShared records the state of what the command can change beyond its files.
func (t *tree) noteShared(ctx context.Context) (err error) {
	_ = os.Remove(t.own("ORIG_HEAD")) // it may be missing
	t.stash = t.listStash(ctx)
	if t.Branches, err = t.git.localRefs(ctx, "refs/heads/"); err == nil {
		t.submodules, err = t.inSubmodules(ctx, showChanges)
	}
	return err
}

// leftByCheckout tells how HEAD left a commit. A reset throws it away on purpose.
func leftByCheckout(later []refMove, commit string) bool {
	for _, move := range slices.Backward(later) {
		if move.to != commit {
			return strings.HasPrefix(move.how, "checkout")
		}
	}
	return false
}

// baseOfWork is the commit from which the files came, or "". If the command checked out an older one, that is the base, or its
// work would undo what has landed since. But an amendment goes back without the files.
func (t *tree) baseOfWork(ctx context.Context, newest string) string {
	common := t.git.value(ctx, "merge-base", "HEAD", t.Start, newest)
	onStart := func(commit string) bool {
		found, _ := t.git.contains(ctx, commit, t.Start)
		return found
	}
	if common != "" && onStart(common) {
		return common
	}
	moves := slices.DeleteFunc(t.movesOf(ctx, "HEAD"), func(move refMove) bool { return onStart(move.to) })
	broughtFiles := func(move refMove) bool { // the reflog does not say whether a reset was hard
		return !strings.HasPrefix(move.how, "commit") || strings.HasPrefix(move.how, "commit (initial)")
	}
	if len(moves) == 0 || slices.ContainsFunc(moves, broughtFiles) {
		return common
	}
	return t.Start
}
