package spool

import (
	"os"
	"testing"

	"raftboard/internal/platform"
	"raftboard/internal/testing/needs"
)

func TestFoldersInMemoryOrWithoutWriteAccessArePassedOver(t *testing.T) {
	needs.Linux(t, "it has a folder of each kind")
	dir := t.TempDir()
	needs.That(t, platform.OnDisk(dir) && !platform.OnDisk("/dev/shm"), "a temporary directory on a disk, and /dev/shm in memory")
	notAFolder := dir + "/file"
	if err := os.WriteFile(notAFolder, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := firstOnDisk("/dev/shm", notAFolder, "", dir); got != dir {
		t.Errorf("it chose %s", got)
	}
	if files, err := os.ReadDir(dir); len(files) != 1 {
		t.Errorf("it has left %v, %v", files, err)
	}
}
