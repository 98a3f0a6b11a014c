//go:build deploy

package machines

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Repository returns the root of the checkout.
func Repository(t T) string {
	t.Helper()
	module, err := exec.Command("go", "env", "GOMOD").Output()
	check(t, err)
	return filepath.Dir(string(module))
}

// Blocks returns the code blocks marked sh between a heading and the next one, in a page such as "docs/deploy.md".
// A block may be indented, as in a list. The test fails if there is none.
func Blocks(t T, page, heading string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(Repository(t), page))
	check(t, err)
	var blocks []string
	var section, indent string
	var fenced bool // the line is inside a code block
	var wanted bool // the line is inside a block to return
	for line := range strings.Lines(string(text)) {
		switch trimmed := strings.TrimSpace(line); {
		case strings.HasPrefix(trimmed, "```"):
			fenced = !fenced
			wanted = section == heading && trimmed == "```sh"
			if wanted {
				indent, _, _ = strings.Cut(line, "`")
				blocks = append(blocks, "")
			}
		case wanted:
			blocks[len(blocks)-1] += strings.TrimPrefix(line, indent)
		case !fenced && strings.HasPrefix(line, "#"):
			section = strings.TrimLeft(trimmed, "# ")
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no sh block under the heading %q", page, heading)
	}
	return blocks
}

// Follow runs all Blocks under a heading.
func (m *Machine) Follow(page, heading string) string {
	m.network.t.Helper()
	return m.Run(strings.Join(Blocks(m.network.t, page, heading), ""))
}
