//go:build !linux

package platform

import (
	"errors"
	"os"
)

// PunchHole frees the blocks of a range of a file, on Linux only.
func PunchHole(*os.File, int64, int64) error { return errors.ErrUnsupported }

// IsInMemory tells whether the files of a directory are known to take memory instead of disk space.
func IsInMemory(string) bool { return false }

// AllocatedBytes is what a file takes on its volume. PunchHole makes no holes here.
func AllocatedBytes(info os.FileInfo) uint64 { return uint64(info.Size()) }
