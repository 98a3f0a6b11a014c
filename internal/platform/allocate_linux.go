package platform

import (
	"os"

	"golang.org/x/sys/unix"
)

// Allocate takes space on the volume for a file of this size, without writing it.
// The error is errors.ErrUnsupported on a file system that cannot do that.
func Allocate(file *os.File, size int64) error {
	return os.NewSyscallError("fallocate", unix.Fallocate(int(file.Fd()), 0, 0, size))
}
