//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/fsm"
	"raftboard/fsm/state"
)

// The release founds the cluster, so it makes the certificates, the strings, the saved login and the first backups.
func TestEachReleasesSecuredClusterKeepsItsLoginsAndBackups(t *testing.T) {
	t.Parallel()
	if oldLevel() < state.Level3 {
		return // the release has no --init
	}
	c := newCluster(t, 4, "--http-addr=")
	c.founded = true
	late := c.nodes[3]
	c.nodes = c.nodes[:3]
	c.spawn(0, oldBinary, "--init")
	join := c.run(oldBinary, "invite --node --data-dir n0")
	c.spawn(1, oldBinary, "--join", join)
	c.spawn(2, oldBinary, "--join", join)
	c.await("all nodes vote", func() bool {
		out, _ := c.try(oldBinary, "status --data-dir n0")
		return strings.Contains(out, "3/3 voters")
	})
	const invite = "invite w1 --role worker,operator,supervisor,orchestrator --data-dir n0"
	c.run(oldBinary, "login "+c.run(oldBinary, invite))
	unusedLogin := c.run(oldBinary, invite)
	loop := c.fill(oldBinary, "first")
	want := c.records(oldBinary)
	released := c.scheduledBackup(oldBinary)
	c.await("every node has a backup", func() bool { return len(c.files("n1/backups/*.snap")) > 0 && len(c.files("n2/backups/*.snap")) > 0 })
	kept := c.files("n?/tls/ca.*", "n[12]/backups/*.snap")

	roll := func(when, binary string, flags ...string) {
		for i := range c.nodes {
			c.restart(i, binary, flags...)
		}
		c.wantRecords(when, want)
		c.run(oldBinary, "get facts/first")
	}
	restores := [][2]string{{released, newBinary}}
	client := oldBinary // the oldest command line that the upgraded cluster serves
	if needsFullStop() {
		client = newBinary
		c.replaceAll()
		c.awaitHealthy()
	} else {
		roll("in the upgrade", newBinary, holdAt(oldLevel()))
		restores = append(restores, [2]string{c.scheduledBackup(newBinary, holdAt(oldLevel())), oldBinary})
		roll("in the return to the released binary", oldBinary)
		roll("in the second upgrade", newBinary)
	}
	c.awaitLevel(fsm.MaxLevel)
	c.wantRecords("when the level rose", want)
	restores = append(restores, [2]string{c.scheduledBackup(newBinary), newBinary})
	now := c.files("n?/tls/ca.*", "n?/backups/*.snap")
	for path, contents := range kept {
		if now[path] != contents {
			t.Errorf("the upgrade changed or removed %s", path)
		}
	}

	// Each command line takes the other's login string, and uses the login that the other saved.
	c.run(newBinary, "logout")
	c.run(newBinary, "login "+unusedLogin)
	c.run(client, "complete claims/first-held --gen 1 --loop "+loop)
	c.run(client, "logout")
	c.run(client, "login "+c.run(newBinary, invite))
	c.wantNextItem("claims/first-free")

	c.nodes = append(c.nodes, late)
	c.restart(3, newBinary, "--join", join)
	c.awaitSameState()

	for _, restore := range restores {
		file, binary := restore[0], restore[1]
		fresh := startCluster(t, 1, binary)
		fresh.run(binary, "snapshot restore --new-cluster --yes "+file)
		for _, read := range []string{"get claims/first-done --raw", "history results/w1/first -o jsonl", "transcript show"} {
			if got, want := fresh.run(binary, read), c.run(binary, read); got != want || want == "" {
				t.Errorf("after the restore of %s, %s gives\n%s\nwant\n%s", file, read, got, want)
			}
		}
		fresh.wantNextItem("claims/first-free")
	}
}

// scheduledBackup restarts n0 with a short schedule, and returns a copy of its next backup. The node keeps one file,
// so it must also recognise and remove those that the other binary wrote.
func (c *cluster) scheduledBackup(binary string, flags ...string) (copied string) {
	c.t.Helper()
	c.nodes[0].Stop(patience)
	earlier := c.files("n0/backups/*.snap")
	c.restart(0, binary, append(flags, "--backup-every=1s", "--backup-keep=1")...)
	c.await("a new backup replaces the earlier ones", func() bool {
		files := c.files("n0/backups/*.snap", "n0/backups/*.damaged")
		for path, contents := range files {
			if len(files) == 1 && earlier[path] == "" {
				copied = filepath.Join(c.t.TempDir(), filepath.Base(path))
				must(c.t, os.WriteFile(copied, []byte(contents), 0o600))
			}
		}
		return copied != ""
	})
	return copied
}

// files reads the files of the cluster that match the patterns, and passes over one that a node removes meanwhile.
func (c *cluster) files(patterns ...string) map[string]string {
	c.t.Helper()
	files := map[string]string{}
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(c.dir, pattern))
		must(c.t, err)
		for _, path := range paths {
			if data, err := os.ReadFile(path); !os.IsNotExist(err) {
				must(c.t, err)
				files[path] = string(data)
			}
		}
	}
	return files
}
