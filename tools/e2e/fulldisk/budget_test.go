//go:build deploy

package fulldisk

import (
	"regexp"
	"strings"
	"testing"
)

func TestTheCommandLineSetsAndShowsTheDiskBudget(t *testing.T) {
	c := start(t)
	c.must("board", "create", "empty")
	c.post("large", 2)
	for _, step := range []struct{ command, want string }{
		{"status", `DISK BUDGET 1.9 MiB of 64.0 MiB used \(3 %\) +equals the memory budget, but only .* MiB is sure to fit: node node-. has 3.* MiB for 9 copies`},
		{"status --check", `^OK`},
		{"status -o json", `"disk":\{"budget_bytes":67108864,.*"copies":9,"largest_board":"default".*"volume_copies":9`},
		{"board list -o wide", `LARGEST BOARD .* on disk: default with 1.9 MiB`},
		{"stats --room", `MEMORY BUDGET .*\nDISK BUDGET`},
		{"node settings disk_budget=2MiB", `disk_budget=2.0MiB \(set by an operator\)`},
		{"status --check", `^WARN the boards use 9. % of the disk budget .* board default takes`},
		{"node settings disk_budget=1GiB", `warning: .* sure to hold only a disk budget of 3`},
		{"status --check", `^WARN .*disk_budget=auto`},
		{"node settings disk_budget=much", `disk_budget=auto`},
		{"node settings disk_budget=auto", `disk_budget=64.0MiB`},
	} {
		c.await("all nodes have applied the same", func() bool {
			nodes := c.Status(t.Context()).GetNodes()
			return len(nodes) == 3 && nodes[0].Applied == nodes[1].Applied && nodes[1].Applied == nodes[2].Applied
		})
		if out, err := c.run(strings.Fields(step.command)...); !regexp.MustCompile(step.want).MatchString(out) {
			t.Errorf("%s: %v\n%s", step.command, err, out)
		}
	}
}
