package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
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

func TestTheLoginPageStatesARoleWithoutTLS(t *testing.T) {
	t.Parallel()
	const page = "docs/login.md"
	_, addr := launchNode(t)
	args := strings.Fields(blockLines(t, page, "sh")[0])[1:]
	out, said, _ := raftboard(t, t.TempDir(), []string{"RAFTBOARD_ENDPOINTS=" + addr, "RAFTBOARD_TIMEOUT=1m"}, args...)
	checkShownOutput(t, page, out+said)
}
