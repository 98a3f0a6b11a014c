//go:build compat

package manual

import (
	"regexp"
	"strings"
	"testing"
)

// broken is a program that follows the release's manual, and that this tree refuses on purpose.
type broken struct {
	name, script string
	fields       map[string]string
}

func readBreaks(t *testing.T) (breaks []broken) {
	t.Helper()
	for _, entry := range strings.Split(readFile(t, "testdata/breaks.txt"), "\n== ")[1:] {
		head, script, _ := strings.Cut(entry, "\n\n")
		lines := strings.Split(head, "\n")
		b := broken{name: lines[0], script: script, fields: map[string]string{}}
		for _, line := range lines[1:] {
			name, value, _ := strings.Cut(line, ": ")
			b.fields[name] = value
		}
		for _, name := range []string{"says", "changelog", "prints"} {
			if b.fields[name] == "" {
				t.Fatalf("the break %q lacks its line %q", b.name, name)
			}
		}
		breaks = append(breaks, b)
	}
	return breaks
}

func TestABrokenProgramFailsLoudlyAndPassesAfterItsUpgradeStep(t *testing.T) {
	t.Parallel()
	// The newest section of the changelog is that of this tree.
	changelog := strings.Split(readFile(t, "../../../../CHANGELOG.md"), "\n## ")[1]
	step := regexp.MustCompile(`(?s)«(.*?)→(.*?)»`)
	for _, b := range readBreaks(t) {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			if !strings.Contains(changelog, b.fields["changelog"]) {
				t.Errorf("the changelog lacks the step %s", b.fields["changelog"])
			}
			if output, err := run(t, step.ReplaceAllString(b.script, "$1"), nil); err == nil || !strings.Contains(output, b.fields["says"]) {
				t.Errorf("the program ended with %v, and should have failed with %q:\n%s", err, b.fields["says"], output)
			}
			if output, err := run(t, step.ReplaceAllString(b.script, "$2"), nil); err != nil || missingLine(b.fields["prints"], output) != "" {
				t.Errorf("after its step, the program ended with %v, and should have printed %q:\n%s", err, b.fields["prints"], output)
			}
		})
	}
}
