package platform

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// PunchHole frees the blocks of a range of a file, which then reads as zeros. The error may be errors.ErrUnsupported.
func PunchHole(f *os.File, offset, length int64) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	if closed := conn.Control(func(fd uintptr) {
		err = unix.Fallocate(int(fd), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
	}); closed != nil {
		return closed
	}
	return os.NewSyscallError("fallocate", err)
}

// IsInMemory tells whether the files of a directory are known to take memory instead of disk space.
func IsInMemory(dir string) bool {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil {
		return false
	}
	return uint32(fs.Type) == unix.TMPFS_MAGIC || uint32(fs.Type) == unix.RAMFS_MAGIC
}

// AllocatedBytes is what a file takes on its volume, without its holes.
func AllocatedBytes(info os.FileInfo) uint64 {
	const blockBytes = 512
	return uint64(info.Sys().(*syscall.Stat_t).Blocks) * blockBytes
}
