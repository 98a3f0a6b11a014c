//go:build compat

package stored

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// follow runs the lines of a transcript that start with $, and compares their output with that of the release.
func (n *node) follow(name string) {
	n.t.Helper()
	steps := strings.Split("\n"+n.file(name), "\n$ ")[1:]
	if len(steps) == 0 {
		n.t.Fatalf("%s has no command: run tools/compat.sh store data", name)
	}
	for _, step := range steps {
		line, released, _ := strings.Cut(step, "\n")
		// The records of a board file stop at the line "end", which up to 0.6.0 was its last line. Now attached files may follow.
		line = strings.Replace(line, `sed '1d;$d'`, `sed '1d;/"end":/,$d'`, 1)
		now, err := n.shell(line)
		must(n.t, err)
		if diff := difference(released, now); diff != "" {
			n.t.Errorf("%s must give what the release gave (- released, + now):\n%s", line, diff)
		}
	}
}

// difference compares two outputs line by line. A JSON object may gain members.
func difference(released, now string) string {
	return cmp.Diff(decodeLines(released), decodeLines(now), cmp.FilterPath(func(path cmp.Path) bool {
		_, isMember := path.Last().(cmp.MapIndex)
		was, _ := path.Last().Values()
		return isMember && !was.IsValid()
	}, cmp.Ignore()))
}

func decodeLines(output string) (lines []any) {
	for line := range strings.Lines(strings.TrimSpace(output)) {
		var value any
		if json.Unmarshal([]byte(line), &value) != nil {
			value = line
		}
		lines = append(lines, value)
	}
	return lines
}

func TestTheComparisonOfOutputsExcusesOnlyNewMembers(t *testing.T) {
	t.Parallel()
	const released = "text\n" + `{"a":[{"b":1}]}`
	for now, differs := range map[string]bool{
		"text\n" + `{"a":[{"b":1,"c":2}],"d":3}`: false,
		"text\n" + `{"a":[{"b":2}]}`:             true,
		"text\n" + `{"a":[{}]}`:                  true,
		"text\n" + `{"a":[{"b":1},{}]}`:          true,
		"other " + released:                      true,
		released + "\nmore":                      true,
		"":                                       true,
	} {
		if diff := difference(released, now); (diff != "") != differs {
			t.Errorf("for %q, the comparison finds %q", now, diff)
		}
	}
}
