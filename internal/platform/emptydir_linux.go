package platform

import (
	"errors"

	"golang.org/x/sys/unix"
)

// IsEmptyDir tells whether a directory is empty. It is false for one that cannot be read. A worker calls it after each
// command that it runs, so it uses system calls directly and saves the cost of an os.File.
func IsEmptyDir(path string) bool {
	dir, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return errors.Is(err, unix.EINTR) && IsEmptyDir(path)
	}
	defer func() { _ = unix.Close(dir) }()
	var entries [512]byte
	for {
		n, err := unix.ReadDirent(dir, entries[:])
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || n == 0 {
			return err == nil
		}
		if _, found, _ := unix.ParseDirent(entries[:n], 1, nil); found > 0 {
			return false
		}
	}
}
