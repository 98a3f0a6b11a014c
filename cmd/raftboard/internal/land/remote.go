package land

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

// A transfer that prints no progress for transferSilence has hung. A push with a pre-push hook gets hookSilence, because the hook may
// run tests without printing anything.
const transferSilence, hookSilence = time.Minute, 15 * time.Minute

// target is what to fetch from and push to. A clone without a remote serves as its own.
func (c *clone) target() string { return cmp.Or(c.remote, c.shared) }

func (c *clone) remoteName() string { return cmp.Or(c.remote, "this repository") }

// fetch runs git fetch with the options and refspecs in args. It writes only the refs that the refspecs name.
func (c *clone) fetch(ctx context.Context, args ...string) error {
	g := c.with("fetch.pruneTags=false")
	g.silence = transferSilence
	return g.do(ctx, append([]string{"fetch", "--progress", "--prune", "--no-tags", "--no-recurse-submodules", "--no-write-fetch-head", "--refmap=", c.target()}, args...)...)
}

// remoteRefs lists the remote's refs that begin with a prefix, as localRefs does for the clone.
func (c *clone) remoteRefs(ctx context.Context, prefix string) (map[string]string, error) {
	g := c.git
	g.silence = transferSilence
	out, err := g.run(ctx, "ls-remote", c.target(), prefix+"*")
	return parseRefs(out, prefix), err
}

// pushFrom pushes, and runs the pre-push hook in the directory of g. It returns the reason for each ref that was
// rejected.
func (c *clone) pushFrom(ctx context.Context, g git, args ...string) (rejected map[string]string, err error) {
	g.silence = transferSilence
	if c.hasPushHook() && !slices.Contains(args, "--no-verify") {
		g.silence = hookSilence
	}
	// The clone pushes to itself. Git must refuse a branch that is checked out, whatever the user has configured, or the push could
	// change the user's checkout.
	if c.remote == "" {
		args = append(args, "--no-verify", "--receive-pack=git -c receive.denyCurrentBranch=refuse receive-pack")
	}
	out, err := g.run(ctx, append([]string{"push", "--porcelain", "--progress", "--no-follow-tags", "--no-recurse-submodules", c.target()}, args...)...)
	failed, is := errors.AsType[*gitError](err)
	if !is {
		return nil, err
	}
	rejected = map[string]string{}
	// Git reports a rejected ref as "!", "FROM:TO" and the reason, with tabs between them. The reason is added to the error's text too.
	for line := range strings.Lines(out) {
		switch fields := strings.Split(strings.TrimSpace(line), "\t"); {
		case len(fields) == 3 && fields[0] == "!":
			_, ref, _ := strings.Cut(fields[1], ":")
			rejected[ref] = fields[2]
			if !strings.Contains(failed.said, fields[2]) {
				failed.said += " | " + fields[2]
			}
		case len(fields) == 1 && fields[0] != "Done" && !strings.HasPrefix(line, "To "): // the hook's output
			failed.said += " | " + fields[0]
		}
	}
	return rejected, err
}

// moveRefs pushes refs whose commits bring no new work, or deletes refs. It skips the pre-push hook, because the hook has already seen
// the work, and would run in the user's checkout.
func (c *clone) moveRefs(ctx context.Context, args ...string) error {
	for some := range slices.Chunk(args, 200) {
		if _, err := c.pushFrom(ctx, c.git, append(some, "--no-verify")...); err != nil {
			return err
		}
	}
	return nil
}
