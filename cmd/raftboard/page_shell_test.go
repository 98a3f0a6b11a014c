//go:build long

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"raftboard/internal/platform"
)

// shellBlocksOf returns the blocks of a page that a reader pastes into a shell, a script or a crontab.
func shellBlocksOf(t *testing.T, page string) (blocks []string) {
	t.Helper()
	for _, found := range regexp.MustCompile("(?s)```(?:sh|bash|cron)\n(.*?)```").FindAllStringSubmatch(repoFile(t, page), -1) {
		blocks = append(blocks, found[1])
	}
	return blocks
}

// pageShell runs such blocks in one directory.
type pageShell struct {
	t   *testing.T
	dir string
	env []string
}

func newPageShell(t *testing.T, env ...string) *pageShell {
	return &pageShell{t: t, dir: t.TempDir(), env: env}
}

func (s *pageShell) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o700); err != nil {
		s.t.Fatal(err)
	}
}

// run returns the standard output of a script, which must succeed.
func (s *pageShell) run(script string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 6*time.Minute)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Env, cmd.Stderr = s.dir, append(os.Environ(), s.env...), &stderr
	cmd.SysProcAttr = platform.OwnGroup()
	cmd.Cancel = func() error {
		platform.KillOrphanedGroup(cmd.Process.Pid)
		return nil
	}
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s%s", script, err, out, &stderr)
	}
	return string(out)
}
