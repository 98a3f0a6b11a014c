//go:build deploy

package fulldisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"raftboard/internal/platform"
)

const volumeBytes = 384 << 20

// volume is a file system that holds a node's data directory, and whatever another program writes beside it.
type volume struct {
	t   *testing.T
	dir string
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tool(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}

// mount makes a volume, and a link to its data directory.
func mount(t *testing.T, link string) volume {
	v, image := volume{t, t.TempDir()}, filepath.Join(t.TempDir(), "image")
	tool(t, "truncate", "--size", strconv.Itoa(volumeBytes), image)
	tool(t, "mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-N", "1024", image)
	tool(t, "mount", "-o", "loop", image, v.dir)
	t.Cleanup(func() { tool(t, "umount", v.dir) })
	check(t, os.Mkdir(v.path("data"), 0o700))
	check(t, os.Mkdir(v.path("junk"), 0o700))
	check(t, os.Symlink(v.path("data"), link))
	return v
}

func (v volume) path(name string) string { return filepath.Join(v.dir, name) }

func (v volume) free() uint64 {
	free, err := platform.DiskFree(v.dir)
	check(v.t, err)
	return free
}

// fill takes every free block.
func (v volume) fill() {
	for tries := 0; v.free() > 0; tries++ {
		file, err := os.CreateTemp(v.path("junk"), "")
		check(v.t, err)
		check(v.t, file.Close())
		out, _ := exec.Command("fallocate", "--length", strconv.Itoa(volumeBytes), file.Name()).CombinedOutput() // it keeps what it got
		if tries == 100 {
			v.t.Fatalf("%d bytes stay free: %s", v.free(), out)
		}
	}
}

func (v volume) removeJunk() { check(v.t, os.RemoveAll(v.path("junk"))) }

func (v volume) snapshots() int {
	folders, err := os.ReadDir(v.path("data/raft/snapshots"))
	check(v.t, err)
	return len(folders)
}

// bytes is what a file or folder of the Raft state takes, or 0 if there is none.
func (v volume) bytes(name string) uint64 {
	path := v.path("data/raft/" + name)
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return platform.AllocatedBytes(info)
	}
	return platform.DirBytes(path)
}
