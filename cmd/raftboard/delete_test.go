//go:build medium || long

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/transport/clustertest"
)

// The link of the deleting client takes virtual time, so rivals can act between its listing and its writes.
func TestAFarDeleteOnAFullBoardSparesWhatChangesMeanwhile(t *testing.T) {
	const roundTrip, items = 400 * time.Millisecond, 2500
	t.Setenv("RAFTBOARD_PROFILE", "none")
	t.Setenv("RAFTBOARD_AS", "ann")
	rows := []byte("id,text\n")
	for i := range items {
		rows = fmt.Appendf(rows, "%04d,%s\n", i, strings.Repeat("x", 400))
	}
	file := filepath.Join(t.TempDir(), "rows.csv")
	commandLine{T: t}.check(os.WriteFile(file, rows, 0o600))
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		command := func(status int, args ...string) string {
			out, err := runOnVirtualTime(t, c, append(args, "--endpoints", c.Addrs()[c.Leader()])...)
			if exitcode.From(err) != status {
				t.Errorf("%v: %v\n%s", args, err, out)
			}
			return out
		}
		command(0, "post", "--from", file, "--key", "claims/{id}")
		command(0, "set", "plan", "1")
		command(0, "board", "settings", "a:mode=shared")
		command(0, "set", "a", "1")
		loop := strings.Fields(command(0, "loop", "open", "--ttl", "10m", "-o", "name"))[0]
		command(0, "board", "settings", "max_board_bytes=1MiB")
		command(exitcode.Limit, "set", "draft", "1")
		for _, m := range c.Members {
			c.Net.SetShape(clustertest.Others, m.Host, clustertest.Shape{Delay: roundTrip / 2})
			c.Net.SetShape(m.Host, clustertest.Others, clustertest.Shape{Delay: roundTrip / 2})
		}
		var rivals sync.WaitGroup
		for _, line := range []string{"claim claims/0001 --loop " + loop, "delete claims/0002", "set a 2 --if-version 1", "set plan 2 --if-version 1"} {
			rivals.Go(func() {
				time.Sleep(roundTrip / 2)
				command(0, strings.Fields(line)...)
			})
		}
		began := time.Now()
		out := command(exitcode.State, "delete", "**", "--yes")
		if trips := time.Since(began) / roundTrip; trips > 9 {
			t.Errorf("three pages took %d round trips", trips)
		}
		rivals.Wait()
		for _, want := range []string{"deleted 2498 keys; others deleted 1", "spared a: conflict", "spared claims/0001: held", "spared plan: conflict"} {
			if !strings.Contains(out, want) {
				t.Errorf("%q is missing in:\n%s", want, out)
			}
		}
		if left := command(0, "list", "-o", "name"); left != "a\nclaims/0001\nplan\n" {
			t.Errorf("these keys are left:\n%s", left)
		}
	})
}
