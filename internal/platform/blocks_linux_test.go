package platform

import (
	"syscall"
	"testing"
)

func TestFreeSpaceIsCountedInFragments(t *testing.T) {
	fuse := &syscall.Statfs_t{Bavail: 2560, Frsize: 4 << 10, Bsize: 1 << 20}
	if got := available(fuse); got != 10<<20 {
		t.Errorf("%d bytes are free, want 10 MiB", got)
	}
}
