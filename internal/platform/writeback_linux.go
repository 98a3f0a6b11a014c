package platform

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// startWriteback is only advice. It does not wait, so it leaves any error of the disk to the next sync.
func startWriteback(f *os.File, offset, length int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, length, unix.SYNC_FILE_RANGE_WRITE)
}

// Uncache waits until the disk has taken a range of the file, and drops it from the page cache. It is no sync.
// The kernel reports a failed write only once, so the caller must not ignore the error.
func Uncache(f *os.File, offset, length int64) error {
	switch err := unix.SyncFileRange(int(f.Fd()), offset, length, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT); {
	case err == nil:
		_ = unix.Fadvise(int(f.Fd()), offset, length, unix.FADV_DONTNEED)
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, os.ErrPermission), errors.Is(err, unix.EINVAL), errors.Is(err, unix.EINTR):
	// A sandbox may lack or forbid the call, which says nothing about the disk.
	default:
		return &os.PathError{Op: "write", Path: f.Name(), Err: err}
	}
	return nil
}
