//go:build long

package node_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// The wall clock runs an hour in two seconds here. Each hour brings a new customer, whose records expire after a day.
func TestAWeekOfWritesWithExpiryDoesNotFillTheDataDirectory(t *testing.T) {
	t.Parallel()
	disks := dirsWithLog(t, 1, node.WALLog)
	synctest.Test(t, func(t *testing.T) {
		disks.t = t
		var hours atomic.Int64
		wall := func() time.Time { return time.Now().Add(time.Duration(hours.Load()) * time.Hour) }
		c := nodetest.Start(t, nodetest.Options{Nodes: 1, Stores: disks.stores, Configure: func(_ int, cfg *node.Config) { cfg.Clock.Wall = wall }})
		n := scrubbable(c).Node
		proposeText(t, n, `board_create {name: "b" settings {max_changes: 200 keep_logs: true
			namespaces {pattern: "jobs/**" mode: MODE_LEASED keep_ms: %[1]d} namespaces {pattern: "notes/**" mode: MODE_APPEND keep_ms: %[1]d}
			namespaces {pattern: "results/*/**" mode: MODE_OWNED keep_ms: %[1]d}}}`, (24 * time.Hour).Milliseconds())
		loop := proposeText(t, n, `board: "b" loop_open {ttl_ms: 3600000}`).Loop
		marker := func(hour int) string { return fmt.Sprintf("customer%03d", hour) }
		// The log and the snapshots are compared right after a scrub, because snapshots come at random times. The file of
		// values is compared at its largest, because the garbage collector decides when a value is freed.
		var scrubbed, values, memory [2]int // on days 3 and 4, and on days 6 and 7
		for hour := range 7 * 24 {
			writeForCustomer(t, n, loop, hour, fmt.Sprintf("%q", marker(hour)+strings.Repeat("x", 4000)))
			hours.Add(1)
			runtime.GC() // a real node has many collections in an hour
			time.Sleep(2 * time.Second)
			// A record lives for a day, and a scrub comes within another.
			written := func() (inValues, inOthers int) { return bytesWritten(t, disks.dirs[0].Path(), marker(hour-2*24)) }
			if hour%4 != 3 {
				continue
			}
			inValues, _ := written()
			period, isCompared := map[int]int{3: 0, 4: 0, 6: 1, 7: 1}[hour/24+1]
			if !isCompared {
				continue
			}
			values[period], memory[period] = max(values[period], inValues), max(memory[period], int(n.View().MemoryUsed()))
			if hours.Load() == 4*24 || hours.Load() == 7*24 {
				awaitScrub(t, c, askForScrub(t, n))
				_, scrubbed[period] = written()
				time.Sleep(time.Minute) // the rest after a scrub would otherwise last for half a day of the wall clock
			}
		}
		for what, sizes := range map[string][2]int{"log and snapshots": scrubbed, "file of values": values, "memory": memory} {
			early, late := sizes[0], sizes[1]
			t.Logf("%s: %d bytes, and three days later %d", what, early, late)
			if early == 0 || late > early+early/20 {
				t.Errorf("the size of the %s grows", what)
			}
		}
	})
}

func writeForCustomer(t *testing.T, n *node.Node, loop string, customer int, value string) {
	t.Helper()
	on := fmt.Sprintf(`board: "b" loop: %q `, loop)
	item := fmt.Sprintf("jobs/%d", customer)
	proposeText(t, n, on+`append {key: "notes/all" value: %q}`, value)
	proposeText(t, n, on+`set {key: "results/op/%d/scratch" value: %q cites: "notes/all"}`, customer, value)
	proposeText(t, n, on+`delete {key: "results/op/%d/scratch"}`, customer)
	proposeText(t, n, on+`enqueue {items {key: %q value: %q}}`, item, value)
	lease := fmt.Sprintf("key: %q generation: %d", item, proposeText(t, n, on+`claim {key: %q}`, item).Generation)
	proposeText(t, n, on+`store_steps {%s steps {name: "plan" value: %q}}`, lease, value)
	proposeText(t, n, on+`report {attempts {%s output {data: %q}}}`, lease, value)
	proposeText(t, n, on+`complete {%s result: %q results_key: "results/op/%d/answer"}`, lease, value, customer)
}

// bytesWritten counts the bytes of a directory that are not zero, because the log's files have their full size from the start.
// No file may hold the text gone.
func bytesWritten(t *testing.T, dir, gone string) (inValues, inOthers int) {
	t.Helper()
	synctest.Wait()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if written := len(content) - bytes.Count(content, []byte{0}); entry.Name() == "values" {
			inValues += written
		} else {
			inOthers += written
		}
		if bytes.Contains(content, []byte(gone)) {
			t.Errorf("%s still holds %s", path, gone)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return inValues, inOthers
}
