package land

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
)

// clone is the repository in which the worker was started. Its git runs at the top of the user's checkout.
type clone struct {
	git
	shared   string   // the .git directory that all work trees share
	subdir   string   // where the worker was started, from the top
	remote   string   // "" if there is none
	identity []string // variables that name an author, if Git's configuration does not
	hooks    string   // the directory of Git's hooks
	signs    bool     // Git is set up to sign commits
	sparse   bool     // the user's checkout is sparse
	hasLFS   bool     // Git LFS is set up on this machine

	ignoresCase bool // Git has found that the disk ignores the case of file names
}

func openClone(ctx context.Context, guard *job.Guard, branch, worker string) (*clone, error) {
	if runtime.GOOS == "windows" {
		return nil, exitcode.Usagef("run it in WSL", "landing on a Git branch needs Linux or macOS")
	}
	c := &clone{git: git{guard: guard, settings: []string{"core.fsmonitor=false", "submodule.recurse=false", "maintenance.auto=false", "log.showSignature=false"}}}
	c.env = c.environment(os.Environ())
	version, err := c.run(ctx, "version")
	var major, minor int
	_, _ = fmt.Sscanf(version, "git version %d.%d", &major, &minor)
	if major < 2 || major == 2 && minor < 31 {
		return nil, exitcode.Usagef("install Git 2.31 or newer", "this machine's Git will not do: %s", cmp.Or(version, fmt.Sprint(err)))
	}
	out, err := c.run(ctx, "rev-parse", "--path-format=absolute", "--show-toplevel", "--git-common-dir", "--git-path", "hooks", "--show-prefix")
	places := strings.Split(out, "\n")
	if err != nil || len(places) != 4 {
		return nil, exitcode.Usagef("run it inside a clone of your repository", "this directory is not in a Git work tree: %v", err)
	}
	c.dir, c.shared, c.hooks, c.subdir = places[0], places[1], places[2], places[3]
	if !c.isBranchName(ctx, branch) {
		return nil, exitcode.Usagef("use a name such as agents/json-flag", "%q is not a valid name for a branch", branch)
	}
	q := c.inquire(ctx)
	// "git var" fails if Git knows no name or email for the role. The worker's name then fills the gap.
	for _, role := range []string{"AUTHOR", "COMMITTER"} {
		if c.do(ctx, "var", "GIT_"+role+"_IDENT") != nil {
			c.identity = append(c.identity, "GIT_"+role+"_NAME="+cmp.Or(q.lookUp("config", "user.name"), worker),
				"GIT_"+role+"_EMAIL="+cmp.Or(q.lookUp("config", "user.email"), worker+"@raftboard.invalid"))
		}
	}
	c.env = append(c.env, c.identity...)
	c.signs = q.lookUp("config", "--bool", "commit.gpgSign") == "true"
	c.sparse = q.lookUp("config", "--bool", "core.sparseCheckout") == "true"
	c.ignoresCase = q.lookUp("config", "--bool", "core.ignoreCase") == "true"
	c.hasLFS = q.lookUp("config", "filter.lfs.clean") != ""
	return c, cmp.Or(q.err, c.chooseRemote(ctx, branch))
}

// isBranchName tells whether landing can use a name. Git must print it unchanged, because Git expands names such as @{-1}.
func (c *clone) isBranchName(ctx context.Context, branch string) bool {
	if name, err := c.run(ctx, "check-ref-format", "--branch", branch); err != nil || name != branch {
		return false
	}
	return branch != "" && len(branch) <= maxBranchBytes && !strings.HasPrefix(branch, "refs/")
}

// maxBranchBytes leaves room for a prefix in the names of the branch's pointers on the board.
const maxBranchBytes = 200

// environment returns env, changed so that Git in a work tree neither prompts nor reaches into the user's checkout.
func (c *clone) environment(env []string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains([]string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_PREFIX", "PWD", "OLDPWD"}, name)
	})
	return slices.Concat([]string{"SSH_ASKPASS_REQUIRE=never"}, env, c.identity, []string{"GIT_TERMINAL_PROMPT=0", "GCM_INTERACTIVE=never", "GIT_EDITOR=:"})
}

// chooseRemote picks the remote that "git push" would use.
func (c *clone) chooseRemote(ctx context.Context, branch string) error {
	q := c.inquire(ctx)
	remotes := strings.Fields(q.run("remote"))
	if len(remotes) == 0 {
		return q.err
	}
	if remote, name, nested := strings.Cut(branch, "/"); nested && slices.Contains(remotes, remote) {
		return exitcode.Usagef("write only "+name, "%s begins with the name of a remote", branch)
	}
	for _, setting := range []string{"branch." + branch + ".pushRemote", "remote.pushDefault", "branch." + branch + ".remote"} {
		if name := q.lookUp("config", setting); slices.Contains(remotes, name) {
			c.remote = cmp.Or(c.remote, name)
		}
	}
	switch {
	case c.remote != "": // the first of these settings that names a remote has decided
	case len(remotes) == 1:
		c.remote = remotes[0]
	case slices.Contains(remotes, "origin"):
		c.remote = "origin"
	default:
		return exitcode.Usagef("choose one: git config remote.pushDefault "+remotes[0], "this clone has several remotes, and none is named origin")
	}
	if url := q.run("remote", "get-url", "--push", c.remote); url != "" && !strings.ContainsAny(url, ":~") && !filepath.IsAbs(url) {
		c.git = c.with("url." + filepath.Join(c.dir, url) + ".insteadOf=" + url) // from a work tree, a relative path would lead elsewhere
	}
	return q.err
}

// commitTree makes a commit without a work tree or hooks.
func (c *clone) commitTree(ctx context.Context, tree, message string, parents ...string) (string, error) {
	args := []string{"commit-tree", tree}
	for _, parent := range parents {
		args = append(args, "-p", parent)
	}
	if c.signs {
		args = append(args, "-S")
	}
	return c.reading(message).run(ctx, args...)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
