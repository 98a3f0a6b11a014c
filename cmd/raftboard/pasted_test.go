package main

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func repoFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// blockLines returns the lines of all blocks in one language on a page.
func blockLines(t *testing.T, page, language string) (lines []string) {
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(repoFile(t, page), -1) {
		lines = slices.AppendSeq(lines, strings.Lines(block[1]))
	}
	return lines
}

// pastedLines joins the sh blocks of a page. It leaves out the lines that build this binary and run these
// tests, and the demo, which has tests of its own. The lines with curl and Python need more than Go, so
// client/python/tests/test_faces.py runs them.
func pastedLines(t *testing.T, page string) (script string) {
	elsewhere := regexp.MustCompile(`^(go install \./cmd/raftboard|go test \./\.\.\.|(go run \./cmd/)?raftboard demo|curl .*|PYTHONPATH=.*)\n`)
	quoted := regexp.MustCompile(`'[^']*'`)
	for _, line := range blockLines(t, page, "sh") {
		// An interactive zsh takes a comment for arguments.
		if strings.Contains(quoted.ReplaceAllString(line, ""), "#") || strings.Contains(line, "…") {
			t.Errorf("this line cannot be pasted: %s", line)
		}
		if !elsewhere.MatchString(line) {
			script += line
		}
	}
	return script
}

// checkShownOutput looks for the lines of a page's text blocks in out, in order. In those lines, … stands for
// what varies, and the width of a column does not count.
func checkShownOutput(t *testing.T, page, out string) {
	rest := out
	for _, line := range blockLines(t, page, "text") {
		pattern := strings.ReplaceAll(strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +"), "…", ".*")
		found := regexp.MustCompile("(?m)^ *" + pattern + " *$").FindStringIndex(rest)
		if found == nil {
			t.Fatalf("the page shows %q, which is missing or out of order in:\n%s", line, out)
		}
		rest = rest[found[1]:]
	}
}

func TestTheFirstPagesCanBePastedIntoAShell(t *testing.T) {
	t.Parallel()
	for page, want := range map[string]string{
		"README.md":               `Everybody has every role`,
		"docs/getting-started.md": ` complete +claims/usage.*\n5 items: 5 done\n.*reopen claims/intro`,
		"docs/keys.md":            `set draft +version 4 `,
		"docs/namespaces.md":      `created board apollo`,
		"docs/steering.md":        `retried`,
		"docs/queue-rules.md":     `resumed claims/fr-\*`,
		"docs/feed.md":            `posted claims/intro`,
		"docs/provenance.md":      `invalidated findings/api@1`,
		"docs/phases.md":          `defined analysis`,
		"docs/transcript.md":      `msg:2`,
		"docs/files.md":           `not_seen`,
		"docs/locks.md":           `src/parser is locked by ann`,
		"docs/messages.md":        `message 3 from bob.*sent message 4`,
	} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			script, grpc, dir := pastedLines(t, page), unusedAddr(), t.TempDir()
			if !strings.Contains(script, "raftboard dev") { // the page expects a running node
				script = "raftboard dev &\nuntil raftboard list >/dev/null 2>&1; do sleep 1; done\n" + script + "kill $!\n"
			}
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			// The node gets free ports, and a failing line must not leave it running.
			shell := exec.CommandContext(ctx, "sh", "-ec", "trap '[ $? = 0 ] || kill $!; wait' EXIT\n"+script)
			shell.Dir, shell.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
			shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }
			shell.Env = append(os.Environ(), "TMPDIR="+dir, "RAFTBOARD_TIMEOUT=1m", "RAFTBOARD_GRPC_ADDR="+grpc,
				"RAFTBOARD_ENDPOINTS="+grpc)
			out, err := shell.CombinedOutput()
			if err != nil || !regexp.MustCompile("(?s)"+want).Match(out) || strings.Contains(string(out), "never posted") {
				t.Errorf("%v; want %s in:\n%s", err, want, out)
			}
			checkShownOutput(t, page, string(out))
		})
	}
}

func TestTheFirstBlockOfTheCredentialsPageWorksWithoutTLS(t *testing.T) {
	t.Parallel()
	const page = "docs/credentials.md"
	_, addr := launchNode(t)
	args := strings.Fields(blockLines(t, page, "sh")[0])[1:]
	out, said, _ := raftboard(t, t.TempDir(), []string{"RAFTBOARD_ENDPOINTS=" + addr, "RAFTBOARD_TIMEOUT=1m"}, args...)
	checkShownOutput(t, page, out+said)
}
