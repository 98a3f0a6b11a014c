package platform

import (
	"os"

	"golang.org/x/sys/unix"
)

// startWriteback is only advice. It does not wait, so it leaves any error of the disk to the next sync.
func startWriteback(f *os.File, offset, length int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, length, unix.SYNC_FILE_RANGE_WRITE)
}
