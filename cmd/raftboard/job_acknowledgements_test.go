package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

// In a job, every command either acknowledges on stderr, or is listed here because its standard output is data.
func TestOnlyDataReachesTheResultOfAJob(t *testing.T) {
	printData := []string{"dev", "demo", "profile list", "profile show", "search", "trigger list", "trace", "who-read", "results", "claims", "why", "waits",
		"logs", "follow", "landing", "answer", "failures", "queue list", "get", "mutate", "list", "watch", "history", "diff", "dump", "mcp", "mcp config",
		"agent-prompt", "view", "tool", "run", "claim", "loop open", "needs", "emit", "step", "steps", "who", "inbox", "locks", "transcript show",
		"transcript threads", "transcript delta", "transcript state", "transcript digest", "transcript resolve", "transcript standings",
		"transcript directory", "transcript bids", "files view", "files notice", "files instructions", "phase list", "phase read", "phase lock",
		"phase detect", "phase conflicts", "phase audit", "phase export", "wait", "member list", "execution list", "board list", "board describe",
		"board settings", "board replay", "schema", "stats", "status", "serve", "invite", "node list", "node settings", "token create", "token list",
		"token whoami", "cert show", "snapshot inspect", "attachments check", "recover", "bench", "version", "completion"}
	t.Setenv("RAFTBOARD_DEPTH", "0")
	usesStdout := func(line string) bool {
		a := newApp()
		var stdout, stderr bytes.Buffer
		a.console.Stdout, a.console.Stderr = &stdout, &stderr
		cmd, rest, err := a.root().Find(strings.Fields(line))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if err != nil {
			t.Fatal(line, err)
		}
		cmd.SetContext(t.Context())
		if err := a.console.Prepare(cmd, cmd.Flags().Args()); err != nil {
			t.Fatal(line, err)
		}
		return a.console.Out.Out == &stdout
	}
	for _, cmd := range leaves(newApp().root()) {
		name := strings.TrimPrefix(cmd.CommandPath(), "raftboard ")
		if !cmd.Hidden && usesStdout(name) != slices.Contains(printData, name) {
			t.Errorf("%s must be listed either here, if it prints data, or in internal/cli/acknowledge.go", name)
		}
	}
	for line, want := range map[string]bool{"set -o json": true, "set -o table": true, "purge --dry-run": true, "send --wait 1s": true,
		"answer claims/a yes": false, "board settings max_rounds=1": false, "node settings disk_budget=auto": false, "transcript digest text": false,
		"transcript state --drop": false, "landing main --resume": false, "phase export --to file": false} {
		if usesStdout(line) != want {
			t.Errorf("%s: prints to stdout is not %v", line, want)
		}
	}
}
