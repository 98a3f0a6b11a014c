//go:build unix

package platform

import (
	"errors"
	"os"
	"syscall"
)

// Lock takes a file's exclusive lock until the file is closed, or returns ErrLocked.
func Lock(f *os.File) error { return flock(f, syscall.LOCK_EX|syscall.LOCK_NB) }

// LockShared takes a lock that other readers may hold too.
func LockShared(f *os.File) error { return flock(f, syscall.LOCK_SH|syscall.LOCK_NB) }

// Unlock releases either lock.
func Unlock(f *os.File) error { return flock(f, syscall.LOCK_UN) }

func flock(f *os.File, how int) error {
	err := syscall.Flock(int(f.Fd()), how)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errors.Join(ErrLocked, err)
	}
	return err
}

// DiskFree returns the bytes that an ordinary user can still write in dir.
func DiskFree(dir string) (uint64, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return 0, err
	}
	return available(&fs), nil
}

// SameVolume tells whether two directories exist and lie in one file system.
func SameVolume(a, b string) bool {
	var statA, statB syscall.Stat_t
	return syscall.Stat(a, &statA) == nil && syscall.Stat(b, &statB) == nil && statA.Dev == statB.Dev
}

// OnDisk tells whether dir exists and is not kept in memory.
func OnDisk(dir string) bool {
	const tmpfs, ramfs = 0x01021994, 0x858458f6
	var fs syscall.Statfs_t
	return syscall.Statfs(dir, &fs) == nil && int64(fs.Type) != tmpfs && int64(fs.Type) != ramfs
}

// ReadNow reads from a non-blocking pipe. It returns 0 at the end, and -1 if the pipe is empty.
func ReadNow(pipe uintptr, into []byte) int {
	n, _ := syscall.Read(int(pipe), into)
	return n
}

// OpenRemovable is os.Open for a file that somebody may remove while it is read.
func OpenRemovable(path string) (*os.File, error) { return os.Open(path) }

func createRemovable(path string, mode os.FileMode) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
}

// EnableEscapes has nothing to do, because a terminal obeys escape sequences from the start.
func EnableEscapes(*os.File) {}
