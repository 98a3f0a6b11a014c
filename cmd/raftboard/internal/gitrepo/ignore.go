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

// Ignored tells which of some names in dir Git ignores, by the rules that apply below top. If top has no repository,
// an empty one stands in, so that its .gitignore files count all the same.
func Ignored(ctx context.Context, top, dir string, names ...string) (map[string]bool, error) {
	// Git's hooks get variables that name one repository, which need not be this one.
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
	// With the index, check-ignore would take a name for a pattern, and compare it with every tracked file.
	// So a second command takes the tracked names out again.
	ignored := map[string]bool{}
	for i, args := range [][]string{{"check-ignore", "-z", "--stdin", "--no-index"}, {"ls-files", "-z"}} {
		var stderr strings.Builder
		cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.fsmonitor=false"}, args...)...) // fsmonitor would run a program that the folder's configuration names
		cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &stderr
		cmd.Stdin = strings.NewReader("./" + strings.Join(names, "\x00./")) // a leading colon would be a pathspec's magic
		out, err := cmd.Output()
		if cmd.ProcessState.ExitCode() == 1 { // it ignores none
			break
		} else if err != nil {
			return nil, fmt.Errorf("%w %s", err, strings.TrimSpace(stderr.String()))
		}
		for path := range strings.SplitSeq(string(out), "\x00") {
			name, _, _ := strings.Cut(strings.TrimPrefix(path, "./"), "/")
			ignored[name] = i == 0
		}
	}
	return ignored, nil
}
