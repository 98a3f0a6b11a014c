//go:build long

package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// The examples of the client run as docs/go.md says, on nodes that are this test binary: the leader is
// killed, the result is right, and the closing note tells how the board was used.
func TestTheExamplesOfTheClientComeToTheRightResult(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-o", bin, "./client/examples/swarm", "./client/examples/room",
		"./client/examples/evaluation", "./client/examples/research")
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name, says := range map[string][]string{
		"swarm": {`dan +killed`, `killed; it led term`, `result +right: \d+ lines`, `reads +\w+ read \w+: \d`, `conflicts +\d`, `reclaims +[1-9]`},
		"room":  {`ben +killed`, `killed; it led term`, `superseded by msg:`, `result +right: .* rests on [89] records, and 1 `, `reads +\w+ read \w+: \d`},
		"evaluation": {`^\$ raftboard queue pause `, `^\$ raftboard cancel `, `killed; it led term`, `^\$ raftboard retry `,
			`and hung on [1-9]`, `^ok +\d+ done \+ [1-9]\d* cancelled = 5000 prompts`, `^ok +0 of \d+ cancelled prompts have a result`,
			`^ok +\d{3,} answers of 429 used 0 attempts`, `^ok +0 prompts started during the pause`, `^ok +the report started once`, `result +right`},
		"research": {`verifier1 +killed`, `killed; it led term`, `reviewer +calls bb_steer `, `^ok +\d{2,} +\d+ +findings confirmed exactly once`,
			`^ok +1 +1 +flags on the summary after the invalidation`, `^ok +0 +0 +flags on the summary after the repair`, `result +right`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run := exec.CommandContext(t.Context(), bin+"/"+name, "--raftboard", self)
			run.Dir, run.Env = "../..", append(os.Environ(), "TMPDIR="+t.TempDir())
			out, err := run.CombinedOutput()
			if err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			for _, line := range says {
				if !regexp.MustCompile(`(?m)` + line).Match(out) {
					t.Errorf("it does not say %q:\n%s", line, out)
				}
			}
			_, path, _ := strings.Cut(string(out), "\nwatch ")
			if feed, err := os.ReadFile(strings.TrimSpace(path)); err != nil || !strings.HasPrefix(string(feed), `{"rev":`) || strings.Count(string(feed), "\n") < 10 {
				t.Errorf("the feed was not recorded: %v, %s", err, feed)
			}
		})
	}
}
