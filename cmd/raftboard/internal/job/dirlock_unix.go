//go:build unix

package job

import (
	"errors"
	"os"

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
	return platform.RemoveAll(dir)
}
