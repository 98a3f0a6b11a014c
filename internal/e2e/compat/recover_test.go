//go:build compat

package compat

import (
	"strings"
	"testing"
)

func TestReleasedDataIsRecoveredForBothBinaries(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"wal", "boltdb"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 1, oldBinary, "--log-store", store, "--trailing-logs=1")
			c.fill(oldBinary, "first")
			c.run(oldBinary, "snapshot save first.snap")
			loop := c.fill(oldBinary, "second")
			contents := func() string {
				return c.run(oldBinary, "list -o name") + c.run(oldBinary, "transcript show") + c.run(oldBinary, "phase read second --raw")
			}
			want := contents()
			c.nodes[0].Kill()
			c.run(newBinary, "recover --yes --data-dir "+c.nodes[0].Name)
			for _, binary := range []string{oldBinary, newBinary} {
				c.restart(0, binary)
				if got := contents(); got != want {
					t.Errorf("the board holds\n%s\nwant\n%s", got, want)
				}
			}
			if _, err := c.try(oldBinary, "complete claims/second-held --gen 1 --loop "+loop); err == nil || !strings.Contains(err.Error(), "loop_ended") {
				t.Errorf("the old holder's completion gives %v", err)
			}
		})
	}
}
