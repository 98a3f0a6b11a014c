package gitrepo

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Ignored tells which of the given names in dir are ignored by Git. top is the top of the work tree whose rules apply. If top has no
// repository, an empty one stands in, so that its .gitignore files count all the same.
func Ignored(ctx context.Context, top, dir string, names ...string) (map[string]bool, error) {
	// Inside a Git hook, GIT_ variables name a repository that need not be this one, so they are dropped.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GIT_") && !strings.HasPrefix(v, "GIT_CONFIG") })
	if _, err := os.Stat(filepath.Join(top, ".git")); err != nil {
		empty, err := os.MkdirTemp("", "raftboard-git")
		if err != nil {
			return nil, err
		}
		defer func() { _ = os.RemoveAll(empty) }()
		if _, err := git(ctx, empty, "--git-dir=.", "init", "--template="); err != nil {
			return nil, err
		}
		env = append(env, "GIT_DIR="+empty, "GIT_WORK_TREE="+top)
	}
	// A tracked file is never ignored. But check-ignore runs without the index, because with it, it would take each name for a pattern
	// and compare it with every tracked file. So the first command marks the names that the rules match, and the second, ls-files,
	// unmarks those that are tracked.
	ignored := map[string]bool{}
	for _, args := range [][]string{{"check-ignore", "-z", "--stdin", "--no-index"}, {"ls-files", "-z"}} {
		listsIgnored := args[0] == "check-ignore"
		var stderr strings.Builder
		cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.fsmonitor=false"}, args...)...) // fsmonitor would run a program that the folder's configuration names
		cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &stderr
		// Each name gets "./" in front, because Git gives a leading colon a special meaning.
		cmd.Stdin = strings.NewReader("./" + strings.Join(names, "\x00./"))
		out, err := cmd.Output()
		if cmd.ProcessState.ExitCode() == 1 { // check-ignore has found that no name is ignored
			break
		} else if err != nil {
			return nil, fmt.Errorf("%w %s", err, strings.TrimSpace(stderr.String()))
		}
		for path := range strings.SplitSeq(string(out), "\x00") {
			name, _, _ := strings.Cut(strings.TrimPrefix(path, "./"), "/")
			ignored[name] = listsIgnored
		}
	}
	return ignored, nil
}
