//go:build unix && !linux

package platform

import (
	"fmt"
	"io/fs"
	"syscall"
)

// FileID tells a file from every copy of it. It stays the same when the file is renamed or changed in place.
func FileID(path string) (string, error) {
	var info syscall.Stat_t
	if err := syscall.Stat(path, &info); err != nil {
		return "", &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return fmt.Sprint(info.Ino), nil
}
