package job

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"

	"raftboard/internal/platform"
)

// lockNewDir keeps SweepDirs away from a directory for as long as the file is open.
func lockNewDir(dir string) (*os.File, error) { return openLock(dir, windows.OPEN_ALWAYS) }

// lockDir returns platform.ErrLocked while the directory's maker lives.
func lockDir(dir string) (*os.File, error) { return openLock(dir, windows.OPEN_EXISTING) }

// openLock locks a directory by opening a file in it as the only writer, because Windows cannot lock a directory. One call both creates
// and locks the file, so SweepDirs cannot find it unlocked.
func openLock(dir string, creation uint32) (*os.File, error) {
	path := filepath.Join(dir, "lock")
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	handle, err := windows.CreateFile(name, windows.GENERIC_WRITE, windows.FILE_SHARE_READ, nil, creation, windows.FILE_ATTRIBUTE_NORMAL, 0)
	switch {
	case errors.Is(err, windows.ERROR_SHARING_VIOLATION):
		return nil, platform.ErrLocked
	case err != nil:
		return nil, err
	}
	return os.NewFile(uintptr(handle), path), nil
}

func removeLocked(dir string, lock *os.File) error {
	_ = lock.Close() // an open file cannot be removed
	err := platform.RemoveAll(dir)
	// Create the lock file again, because a later sweep skips a directory without one.
	if err != nil {
		lock, _ = lockNewDir(dir)
		_ = lock.Close()
	}
	return err
}
