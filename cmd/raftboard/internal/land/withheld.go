package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
)

// Only what has passed the repository's hooks leaves the clone, because anything else may hold a secret. That goes for saved work,
// and also for texts that quote the work, which would otherwise reach the board in a reason or a log.

// These begin the subjects of saved work, whose commits are made without hooks.
const savedSubject, refusedSubject = "chore: save unfinished work on ", "chore: save refused work on "

func (c *clone) wasRefused(ctx context.Context, commit string) (bool, error) {
	subject, err := c.subjectOf(ctx, commit)
	return strings.HasPrefix(subject, refusedSubject), err
}

func (c *clone) subjectOf(ctx context.Context, commit string) (string, error) {
	return c.run(ctx, "log", "-1", "--format=%s", commit, "--")
}

var (
	errRefused   = errors.New("a commit hook has refused it, perhaps for a secret")
	errUnchecked = errors.New("the commit hooks have not passed it")
)

// mayLeave returns errRefused or errUnchecked for a commit that must not be pushed as things stand.
func (c *clone) mayLeave(ctx context.Context, commit string) error {
	if c.remote == "" {
		return nil
	}
	subject, err := c.subjectOf(ctx, commit)
	hasCommitHooks := c.hasHook("pre-commit") || len(c.messageHooks()) > 0
	switch {
	case strings.HasPrefix(subject, refusedSubject):
		return errRefused
	case strings.HasPrefix(subject, savedSubject) && hasCommitHooks:
		return errUnchecked
	}
	return err
}

// passCommitHooks shows the tree's saved work to the commit hooks, by making its commit once more with them. The work is safe
// in its ref by now, so a hook that hangs or rewrites files cannot harm it.
func (t *tree) passCommitHooks(ctx context.Context) error {
	if err := cmp.Or(t.reclaim(), t.reset(ctx, t.Commit), t.adoptMerged(ctx, t.Commit), t.beginMerge()); err != nil {
		return err
	}
	q := t.git.with("commit.gpgSign=false").inquire(ctx)
	q.run("update-ref", "--no-deref", "HEAD", t.Commit+"^")
	q.run("commit", "--quiet", "--allow-empty", "--reuse-message="+t.Commit)
	// A hook may pass because it has taken the secret out, which the saved commit still has.
	changed := q.run("diff-tree", "--name-only", t.Commit, "HEAD", "--")
	switch {
	case q.err != nil:
		return fmt.Errorf("%w: %w", errUnchecked, q.err)
	case changed != "":
		return fmt.Errorf("%w without changing it", errUnchecked)
	}
	return nil
}

// withheldDir has the texts that must stay in this clone.
func (c *clone) withheldDir() string { return filepath.Join(c.shared, "raftboard-withheld") }

// The kinds of text that are withheld, as the ends of their files' names.
const hookOutput, submodulePatch = ".txt", ".patch"

// withheldFile is the place of a text about the work in a ref.
func (c *clone) withheldFile(ref, kind string) string {
	return filepath.Join(c.withheldDir(), shortHash(ref)+kind)
}

// withhold stores a text about the tree's work in this clone, and says where.
func (t *tree) withhold(kind, text string) (where string, _ error) {
	path := t.clone.withheldFile(t.Ref, kind)
	if err := cmp.Or(os.MkdirAll(t.clone.withheldDir(), 0o777), os.WriteFile(path, []byte(text+"\n"), 0o666)); err != nil {
		return "", err
	}
	return fmt.Sprintf("on %s in %s", client.ThisProcess().Host, path), nil
}

// withholdOutput takes what a hook has said of the work out of Git's error, because a scanner quotes what it has found. Only the
// worker's own output, a file in this clone, and the prompt of the next attempt in this clone get it.
func (a *attempt) withholdOutput(ctx context.Context, err error) error {
	failed, is := errors.AsType[*gitError](err)
	if !is || failed.said == "" {
		return err
	}
	a.warn(ctx, fmt.Errorf("a Git hook has rejected the work on %s: %s", a.id.Key, failed.said))
	where, unstored := a.tree.withhold(hookOutput, failed.said)
	a.warn(ctx, unstored)
	return &gitError{failed.command, failed.status, "the hook's output may quote a secret, so it stays " + cmp.Or(where, "with the worker")}
}

// ruleOfRefusal tells an agent what a hook has said of the earlier work, or is "".
func (a *attempt) ruleOfRefusal() string {
	said, err := os.ReadFile(a.clone.withheldFile(a.note.From.Ref, hookOutput))
	if err != nil { // most work has met no refusal
		return ""
	}
	const longest = 4 << 10
	end := strings.ToValidUTF8(string(said[max(0, len(said)-longest):]), "")
	return "A Git hook rejected that work, and said:\n" + modeltext.Fence(a.Mask(strings.TrimSpace(end))) + "\n"
}

// forgetRefusal removes what a hook has said of the work in a ref.
func (c *clone) forgetRefusal(ref string) {
	_ = os.Remove(c.withheldFile(ref, hookOutput)) // it is seldom there
}

// withholdPatch adds to a failure where the patch of a submodule stays. No hook of the repository sees those changes, and no
// ref can hold them.
func (t *tree) withholdPatch(failure error, patch string) error {
	where, err := t.withhold(submodulePatch, patch)
	if err != nil {
		return fmt.Errorf("%w, and its patch could not be saved: %w", failure, err)
	}
	return fmt.Errorf("%w; the patch stays %s", failure, where)
}
