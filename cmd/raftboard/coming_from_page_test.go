//go:build medium || long

package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The last two cells of a row are our command and a part of its output.
func TestThePageForUsersOfOtherToolsRuns(t *testing.T) {
	t.Parallel()
	addr := unusedAddr()
	launch(t, "dev", "--any-key", "--grpc-addr", addr).says("is ready")
	dir, ran := t.TempDir(), 0
	for row := range strings.Lines(repoFile(t, "docs/coming-from.md")) {
		if !strings.HasPrefix(row, "| ") || strings.Contains(row, "| here |") {
			continue
		}
		cells := strings.Split(strings.TrimSuffix(row, " |\n"), " |")
		line := strings.ReplaceAll(strings.Trim(cells[len(cells)-2], " `"), `\|`, "|")
		want := strings.Trim(cells[len(cells)-1], " `")
		line, inBackground := strings.CutSuffix(line, " &")

		shell := exec.CommandContext(t.Context(), "sh", "-c", "exec "+line)
		shell.Dir, shell.Env = dir, append(os.Environ(), "TMPDIR="+dir, "RAFTBOARD_ENDPOINTS="+addr, "RAFTBOARD_TIMEOUT=1m")
		if inBackground {
			shell.Cancel = func() error { return shell.Process.Signal(os.Interrupt) }
			if err := shell.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = shell.Wait() })
			continue
		}
		out, err := shell.CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v; want %q in:\n%s", line, err, want, out)
		}
		ran++
	}
	if ran < 30 {
		t.Errorf("only %d commands were found in the tables", ran)
	}
}
