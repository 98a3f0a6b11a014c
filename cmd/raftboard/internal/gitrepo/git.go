package gitrepo

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// git runs in dir, or in the working directory if that is empty. It returns the output without its last line end.
func git(ctx context.Context, dir string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if exit, is := errors.AsType[*exec.ExitError](err); is {
		reason, _, _ := strings.Cut(string(exit.Stderr), "\n")
		err = fmt.Errorf("git %s: %w: %s", args[0], err, reason)
	}
	return strings.TrimSuffix(string(out), "\n"), err
}

// ownFile finds one of Git's own files, which a linked work tree keeps elsewhere.
func ownFile(ctx context.Context, dir, name string) (string, error) {
	path, err := git(ctx, dir, "rev-parse", "--git-path", name)
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	return path, err
}
