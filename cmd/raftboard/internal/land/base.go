package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// headMove is an entry of a tree's reflog.
type headMove struct{ to, how string }

func (t *tree) headMoves(ctx context.Context) (moves []headMove) {
	for line := range strings.Lines(t.git.value(ctx, "log", "--walk-reflogs", "--format=%H %gs", "HEAD", "--")) {
		to, how, _ := strings.Cut(line, " ")
		moves = append(moves, headMove{to, how})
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
	if base = t.Start; t.git.commitOf(ctx, "HEAD") != base {
		v, _ := a.look(ctx) // it may have pulled; without an answer, that part of its work merges as a repeat
		if base = t.baseOfWork(ctx, cmp.Or(v.head, t.Start)); base == "" {
			return "", "", errors.New("the command has switched to a branch that shares no history with " + a.Name)
		}
		// An amended commit of another item has that item's message.
		messages = t.git.value(ctx, "log", "--reverse", "--no-merges", "--max-count=50", "--invert-grep", "--grep=^"+itemTrailer, "--format=%B", base+"..HEAD", "--")
	} else if branch := t.branchLeft(ctx); branch != "" {
		return "", "", fmt.Errorf("the command has committed on the branch %s and left it; only what is checked out at the end lands", branch)
	}
	return base, messages, t.git.do(ctx, "update-ref", "--no-deref", "HEAD", base)
}

// branchLeft names a branch that ends in a commit of the command, or is "".
func (t *tree) branchLeft(ctx context.Context) (branch string) {
	for _, move := range t.headMoves(ctx) {
		if branch == "" && strings.HasPrefix(move.how, "commit") {
			branch = t.git.value(ctx, "for-each-ref", "--count=1", "--format=%(refname:short)", "--points-at", move.to, "refs/heads")
		}
	}
	return branch
}

// baseOfWork is the commit from which the files came, or "". If the command checked out an older one, that is the base, or its
// work would undo what has landed since. But an amendment or a soft reset goes back without the files.
func (t *tree) baseOfWork(ctx context.Context, newest string) string {
	common := t.git.value(ctx, "merge-base", "HEAD", t.Start, newest)
	onStart := func(commit string) bool {
		found, _ := t.git.contains(ctx, commit, t.Start)
		return found
	}
	if common != "" && onStart(common) {
		return common
	}
	moves := slices.DeleteFunc(t.headMoves(ctx), func(move headMove) bool { return onStart(move.to) })
	for _, move := range moves {
		switch {
		case strings.HasPrefix(move.how, "commit") && !strings.HasPrefix(move.how, "commit (initial)"):
		case strings.HasPrefix(move.how, "reset") && common != "" && t.keepsChangesSince(ctx, common):
		default:
			return common
		}
	}
	if len(moves) == 0 { // there is no reflog
		return common
	}
	return t.Start
}

// keepsChangesSince tells that no file is back at an older commit's version. The reflog does not say whether a reset was hard.
func (t *tree) keepsChangesSince(ctx context.Context, older string) bool {
	since, err := t.git.changes(ctx, "diff-tree", older, t.Start)
	work, unstaged := t.stage(ctx, older)
	differs := map[string]bool{}
	for _, c := range work {
		differs[c.path] = true
	}
	return err == nil && unstaged == nil && !slices.ContainsFunc(since, func(c change) bool { return !differs[c.path] })
}
