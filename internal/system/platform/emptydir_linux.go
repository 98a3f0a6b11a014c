package platform

import (
	"errors"

	"golang.org/x/sys/unix"
)

// IsEmptyDir is false for a directory that cannot be read. A worker asks three times for each command,
// so this saves the cost of an os.File.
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
