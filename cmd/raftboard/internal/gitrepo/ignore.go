package gitrepo

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Ignored tells which of some names in dir Git ignores, by the rules that apply below top. If top has no repository,
// an empty one stands in, so that its .gitignore files count all the same.
func Ignored(ctx context.Context, top, dir string, names ...string) (map[string]bool, error) {
	args := []string{"-c", "core.fsmonitor=false", "--work-tree", top} // that setting would run a program of the folder's choice
	if _, err := os.Stat(filepath.Join(top, ".git")); err != nil {
		empty, err := os.MkdirTemp("", "raftboard-git")
		if err != nil {
			return nil, err
		}
		defer func() { _ = os.RemoveAll(empty) }()
		if _, err := git(ctx, empty, "--git-dir=.", "init", "--template="); err != nil {
			return nil, err
		}
		args = append(args, "--git-dir", empty)
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "git", append(args, "check-ignore", "-z", "--stdin")...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Stdin = strings.NewReader("./" + strings.Join(names, "\x00./")) // a leading colon would be a pathspec's magic
	out, err := cmd.Output()
	if err != nil && cmd.ProcessState.ExitCode() != 1 { // 1 means that it ignores none
		return nil, fmt.Errorf("%w %s", err, strings.TrimSpace(stderr.String()))
	}
	ignored := map[string]bool{}
	for name := range strings.SplitSeq(string(out), "\x00") {
		ignored[strings.TrimPrefix(name, "./")] = true
	}
	return ignored, nil
}
