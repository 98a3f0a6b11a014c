package platform

import (
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"
)

// FileID tells a file from every copy of it. It stays the same when the file is renamed or changed in place.
func FileID(path string) (string, error) {
	var plain unix.Stat_t
	if err := unix.Stat(path, &plain); err != nil {
		return "", &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	// New volumes give out the same inode numbers, so the time of creation counts too, where the system tells it.
	var more unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &more) != nil || more.Mask&unix.STATX_BTIME == 0 {
		return fmt.Sprint(plain.Ino), nil
	}
	return fmt.Sprintf("%d-%d.%d", plain.Ino, more.Btime.Sec, more.Btime.Nsec), nil
}
