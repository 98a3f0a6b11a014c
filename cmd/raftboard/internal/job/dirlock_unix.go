//go:build unix

package job

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"raftboard/internal/platform"
)

// lockNewDir keeps SweepDirs away from a directory for as long as the file is open.
func lockNewDir(dir string) (*os.File, error) { return lockDir(dir) }

// lockDir returns platform.ErrLocked while the directory's maker lives.
func lockDir(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := platform.Lock(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func removeLocked(dir string, lock *os.File) error {
	defer func() { _ = lock.Close() }()
	if lock != nil && removeUnused(dir, int(lock.Fd())) {
		return nil
	}
	return platform.RemoveAll(dir)
}

// removeUnused removes directories in which a command has left nothing, without the cost of listing them. fd is the open directory
// top. It is used in place of that path, which the command may have replaced by a link.
func removeUnused(top string, fd int) (removed bool) {
	_ = unix.Unlinkat(fd, countsFile, 0) // whatever is left makes the last call fail
	_ = unix.Unlinkat(fd, inDir, unix.AT_REMOVEDIR)
	_ = unix.Unlinkat(fd, outDir, unix.AT_REMOVEDIR)
	return unix.Rmdir(top) == nil
}
