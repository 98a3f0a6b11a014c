package land

import (
	"context"
	"strings"
)

// inquiry runs a series of Git commands whose answers lead to one decision. After the first error it runs no more, and
// gives empty answers. So whoever acts on the answers looks at err first.
type inquiry struct {
	git git
	ctx context.Context
	err error
}

func (g git) inquire(ctx context.Context) *inquiry { return &inquiry{git: g, ctx: ctx} }

// run returns a command's output.
func (q *inquiry) run(args ...string) (out string) {
	if q.err == nil {
		out, q.err = q.git.run(q.ctx, args...)
		if q.err == nil {
			return out
		}
	}
	return ""
}

// lookUp is like run, but treats the exit status 1 as an empty answer, and not as an error.
func (q *inquiry) lookUp(args ...string) (out string) {
	if q.err == nil {
		out = q.run(args...)
		if statusOf(q.err) == 1 {
			q.err = nil
		}
	}
	return out
}

// fields runs a command that ends each of its fields with a NUL.
func (q *inquiry) fields(args ...string) []string { return splitAtNUL(q.run(args...)) }

// objectOf returns "" if the repository has no such object.
func (q *inquiry) objectOf(name string) string {
	return q.lookUp("rev-parse", "--quiet", "--verify", name)
}

func (q *inquiry) commitOf(name string) string { return q.objectOf(name + "^{commit}") }

func (q *inquiry) messageOf(commit string) string {
	return strings.TrimSpace(q.run("log", "-1", "--format=%B", commit, "--"))
}

// contains tells whether commit is the same as the commit named history, or an ancestor of it. If the repository lacks either, the
// answer is no.
func (q *inquiry) contains(history, commit string) bool {
	if history == commit || q.err != nil {
		return q.err == nil
	}
	err := q.git.do(q.ctx, "merge-base", "--is-ancestor", commit, history)
	failed := err != nil && statusOf(err) != 1 // 1 means no
	if failed && q.commitOf(commit) != "" && q.commitOf(history) != "" {
		q.err = err
	}
	return err == nil
}

// refMove is an entry of a reflog.
type refMove struct{ to, how string }

// movesOf returns the entries of a ref's reflog, the newest first.
func (q *inquiry) movesOf(ref string) (moves []refMove) {
	if q.commitOf(ref) == "" {
		return nil
	}
	for line := range strings.Lines(q.run("log", "--walk-reflogs", "--format=%H %gs", ref, "--")) {
		to, how, _ := strings.Cut(strings.TrimSpace(line), " ")
		moves = append(moves, refMove{to, how})
	}
	return moves
}

// The next two methods ask a single question, for callers that need no inquiry.

func (g git) commitOf(ctx context.Context, name string) (string, error) {
	q := g.inquire(ctx)
	commit := q.commitOf(name)
	return commit, q.err
}

func (g git) contains(ctx context.Context, history, commit string) (bool, error) {
	q := g.inquire(ctx)
	found := q.contains(history, commit)
	return found, q.err
}
