package platform

import (
	"errors"
	"runtime"
)

// ErrLocked says that another process holds a file's lock.
var ErrLocked = errors.New("another process has locked the file")

// CheckNodeSupport returns an error on a system where a node cannot run. A node's durability rests on
// syncing directories, which Windows cannot do.
func CheckNodeSupport() error {
	if runtime.GOOS == "windows" {
		return errors.New("a node is not supported on Windows: run it on Linux, macOS or WSL, and connect to it with --endpoints")
	}
	return nil
}
