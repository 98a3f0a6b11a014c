//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"raftboard/fsm"
)

// fill uses keys, leases, phases, the transcript and files, under names that contain tag. It returns
// a loop that still holds claims/TAG-held. The item claims/TAG-free stays in the queue.
func (c *cluster) fill(binary, tag string) (loop string) {
	c.t.Helper()
	loop = c.run(binary, "loop open --ttl 1h -o name")
	script := `append facts/TAG {"n":1}
		append findings/TAG "derived" --cite facts/TAG
		invalidate facts/TAG@1 --reason wrong
		set results/w1/TAG 1
		set results/w1/TAG 2 --if-version 1
		post claims/TAG-done 1
		post claims/TAG-held 2
		post claims/TAG-free 3
		claim claims/TAG-done claims/TAG-held --ttl 30m --loop LOOP
		complete claims/TAG-done --gen 1 --result {"ok":true} --loop LOOP
		phase define TAG
		phase write TAG {"a":1} --read 0
		transcript post hello-TAG
		member start --as TAG
		files create /shared_memory/TAG.md text-TAG --loop LOOP`
	for line := range strings.Lines(strings.NewReplacer("TAG", tag, "LOOP", loop).Replace(script)) {
		c.run(binary, line)
	}
	return loop
}

// records is every record of the board. The first and last line of its file vary with the time.
func (c *cluster) records(binary string) []string {
	c.t.Helper()
	lines := strings.Split(c.run(binary, "board snapshot default"), "\n")
	return lines[1 : len(lines)-1]
}

func (c *cluster) wantRecords(when string, want []string) {
	c.t.Helper()
	if diff := cmp.Diff(want, c.records(newBinary)); diff != "" {
		c.t.Fatalf("the board changed %s (- before, + after):\n%s", when, diff)
	}
}

func TestADataDirectoryGoesBackAndForthUntilTheLevelRises(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"wal", "boltdb"} {
		for _, snapshots := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,snapshots=%v", store, snapshots), func(t *testing.T) {
				t.Parallel()
				c := startCluster(t, 1, oldBinary, "--log-store", store, "--trailing-logs=1")
				snapshot := func(name string) {
					if snapshots { // the node also keeps it, and cuts its log
						c.run(newBinary, "snapshot save "+name)
					}
				}
				loop := c.fill(oldBinary, "first")
				snapshot("first.snap")
				c.fill(oldBinary, "second")
				want := c.records(newBinary)
				c.nodes[0].Kill()
				c.restart(0, newBinary, holdAt(oldLevel()))
				c.wantRecords("in the upgrade", want)

				c.fill(newBinary, "third")
				snapshot("third.snap")
				want = c.records(newBinary)
				c.restart(0, oldBinary)
				c.wantRecords("in the return to the released binary", want)

				c.restart(0, newBinary)
				c.awaitLevel(fsm.MaxLevel)
				c.wantRecords("when the level rose", want)
				c.run(newBinary, "complete claims/first-held --gen 1 --loop "+loop)
				c.wantNextItem("claims/first-free")

				snapshot("risen.snap")
				want = c.records(newBinary)
				c.oldBinaryStops(0)
				c.restart(0, newBinary)
				c.wantRecords("when the released binary was started too late", want)
			})
		}
	}
}

// No snapshot shows the level here, so the released binary must stop at an entry of the log.
func TestTheReleasedBinaryStopsAtTheRiseInALog(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"founded at the highest level": nil, "risen from the release's level": {holdAt(oldLevel())}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 1, newBinary, flags...)
			c.nodes[0].Kill()
			c.flags = nil
			c.restart(0, newBinary)
			c.awaitLevel(fsm.MaxLevel)
			c.run(newBinary, "append facts/a 1")
			want := c.records(newBinary)
			c.nodes[0].Kill()
			c.oldBinaryStops(0)
			c.restart(0, newBinary)
			c.wantRecords("when the released binary was started too late", want)
		})
	}
}

func (c *cluster) wantNextItem(key string) {
	c.t.Helper()
	if got := c.run(newBinary, "claim --next claims/* -o template={{.key}}"); got != key {
		c.t.Errorf("the next item is %s, want %s", got, key)
	}
}

func TestEachReleasesBackupsRestoreWhole(t *testing.T) {
	t.Parallel()
	old := startCluster(t, 1, oldBinary)
	old.fill(oldBinary, "saved")
	old.wantReleasedBackupsToRestore(newBinary)
}

func TestTheReleasedCommandLineBacksUpAClusterOnlyAtItsOwnLevel(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, newBinary, holdAt(oldLevel()))
	c.awaitLevel(oldLevel(), "n0")
	c.fill(oldBinary, "saved")
	c.wantReleasedBackupsToRestore(oldBinary, newBinary)

	c.flags = nil
	c.restart(0, newBinary)
	c.awaitLevel(fsm.MaxLevel)
	c.run(oldBinary, "board describe default")
	for _, backup := range []string{"snapshot save risen.snap", "board snapshot default --to risen.jsonl", "board snapshot default"} {
		if _, err := c.try(oldBinary, backup); err == nil || !strings.Contains(err.Error(), "feature level") {
			t.Errorf("%s gives %v", backup, err)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(c.dir, "risen.*")); len(left) > 0 {
		t.Errorf("the refused backups left %v behind", left)
	}
}

// wantReleasedBackupsToRestore takes each kind of backup with the released binary, and restores it
// into a new cluster of each of the binaries.
func (c *cluster) wantReleasedBackupsToRestore(binaries ...string) {
	c.t.Helper()
	c.run(oldBinary, "snapshot save all.snap")
	c.run(oldBinary, "board snapshot default --to board.jsonl")
	piped := filepath.Join(c.dir, "piped.jsonl")
	must(c.t, os.WriteFile(piped, []byte(c.run(oldBinary, "board snapshot default")), 0o600))
	for _, binary := range binaries {
		fresh := startCluster(c.t, 1, binary)
		// A restore itself fails unless the records add up to the digest in the file.
		for _, restore := range []string{
			"snapshot restore --new-cluster --yes " + filepath.Join(c.dir, "all.snap"),
			"board import --yes " + filepath.Join(c.dir, "board.jsonl"),
			"board import --yes " + piped,
		} {
			fresh.run(binary, restore)
			for _, read := range []string{"list -o name", "history results/w1/saved --limit 200 -o jsonl", "get claims/saved-done --raw",
				"history claims/saved-held -o jsonl", "phase read saved --raw", "transcript show"} {
				if got, want := fresh.run(binary, read), c.run(oldBinary, read); !hasAllOf(got, want) {
					c.t.Errorf("after %s, %s gives\n%s\nwant\n%s", restore, read, got, want)
				}
			}
			if got := fresh.run(binary, "files view f-1 -o template={{.text}}"); got != "text-saved" {
				c.t.Errorf("after %s, the shared file holds %q", restore, got)
			}
			fresh.wantNextItem("claims/saved-free")
			fresh.run(binary, "append results/w1/saved 4")
		}
	}
}

// hasAllOf tells whether an output has the words of an earlier one, in order. A newer command line may show more.
func hasAllOf(output, earlier string) bool {
	words := regexp.MustCompile(`[\w@/.-]+`)
	missing := words.FindAllString(earlier, -1)
	for _, word := range words.FindAllString(output, -1) {
		if len(missing) > 0 && word == missing[0] {
			missing = missing[1:]
		}
	}
	return earlier != "" && len(missing) == 0
}
