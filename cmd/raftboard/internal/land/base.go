package land

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
)

// headMove is an entry of a tree's reflog.
type headMove struct{ to, how string }

func (t *tree) headMoves(ctx context.Context) (moves []headMove) {
	for line := range strings.Lines(t.git.value(ctx, "log", "--walk-reflogs", "--format=%H %gs", "HEAD", "--")) {
		to, how, _ := strings.Cut(strings.TrimSpace(line), " ")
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
	moves, last := t.headMoves(ctx), 0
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
		if known, _ := t.git.contains(ctx, t.Start, move.to); known && !slices.Contains(t.Branches, name) {
			_ = t.git.do(ctx, "update-ref", "-d", "refs/heads/"+name, ended)
		} else {
			_ = t.git.do(ctx, "update-ref", "refs/heads/"+name, move.to, ended)
		}
	}
}

// findStranded is for a command that seems to have changed nothing. If it has left its work elsewhere, the item
// must not be done. The work is then checked out, so that it is saved.
func (t *tree) findStranded(ctx context.Context) error {
	moves := t.headMoves(ctx)
	for i, move := range moves {
		if strings.HasPrefix(move.how, "commit") && leftByCheckout(moves[:i], move.to) {
			if kept, err := t.git.contains(ctx, "HEAD", move.to); !kept {
				return cmp.Or(err, t.reset(ctx, move.to), errors.New("the command has committed its work and then left that branch; only what is checked out at the end lands"))
			}
		}
		if move.how == "reset: moving to HEAD" && t.hasStashOn(ctx, move.to) {
			return errors.New("the command has changed no file, but its work seems to be in the clone's stash; see git stash list")
		}
	}
	return nil
}

// hasStashOn leaves out the entries that were made on a branch, as the user's are.
func (t *tree) hasStashOn(ctx context.Context, commit string) bool {
	return slices.ContainsFunc(strings.Split(t.git.value(ctx, "stash", "list", "--format=%P %gs"), "\n"), func(entry string) bool {
		return strings.HasPrefix(entry, commit) && strings.Contains(entry, "(no branch)")
	})
}

// leftByCheckout tells how HEAD left a commit. A reset throws it away on purpose.
func leftByCheckout(later []headMove, commit string) bool {
	for _, move := range slices.Backward(later) {
		if move.to != commit {
			return strings.HasPrefix(move.how, "checkout")
		}
	}
	return false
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
