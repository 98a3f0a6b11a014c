package platform

import (
	"errors"
	"math"
	"os"
	"strings"

	"golang.org/x/sys/windows"
)

// Lock takes a file's exclusive lock until the file is closed, or returns ErrLocked. Windows cannot lock a directory.
func Lock(f *os.File) error { return lockFile(f, windows.LOCKFILE_EXCLUSIVE_LOCK) }

// LockShared takes a lock that other readers may hold too.
func LockShared(f *os.File) error { return lockFile(f, 0) }

// Unlock releases either lock.
func Unlock(f *os.File) error {
	err := windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, lockedByte())
	if errors.Is(err, windows.ERROR_NOT_LOCKED) {
		return nil
	}
	return err
}

func lockFile(f *os.File, how uint32) error {
	err := windows.LockFileEx(windows.Handle(f.Fd()), how|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, lockedByte())
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return errors.Join(ErrLocked, err)
	}
	return err
}

// lockedByte lies beyond any content, because nobody else can read a locked range. bbolt locks the same byte,
// so its locks and ours see each other.
func lockedByte() *windows.Overlapped {
	return &windows.Overlapped{Offset: math.MaxUint32, OffsetHigh: math.MaxUint32}
}

// OpenRemovable is os.Open for a file that somebody may remove while it is read.
func OpenRemovable(path string) (*os.File, error) {
	return openSharingRemoval(path, windows.GENERIC_READ, windows.OPEN_EXISTING, windows.FILE_ATTRIBUTE_NORMAL)
}

// createRemovable makes a new file that somebody may remove while it is written, as happens to an abandoned upload.
func createRemovable(path string, mode os.FileMode) (*os.File, error) {
	attributes := uint32(windows.FILE_ATTRIBUTE_NORMAL)
	if mode&0o200 == 0 {
		attributes = windows.FILE_ATTRIBUTE_READONLY
	}
	attributes |= windows.FILE_FLAG_OPEN_REPARSE_POINT // like O_EXCL, it follows no link
	return openSharingRemoval(path, windows.GENERIC_READ|windows.GENERIC_WRITE, windows.CREATE_NEW, attributes)
}

func openSharingRemoval(path string, access, disposition, attributes uint32) (*os.File, error) {
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	var handle windows.Handle
	name, err := windows.UTF16PtrFromString(path)
	if err == nil {
		handle, err = windows.CreateFile(name, access, share, nil, disposition, attributes, 0)
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}

// DiskFree returns the bytes that this user can still write in dir.
func DiskFree(dir string) (free uint64, err error) {
	name, err := windows.UTF16PtrFromString(strings.TrimRight(dir, `\/`) + `\`) // a network path needs the backslash
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(name, &free, nil, nil)
	}
	return free, err
}

// SameVolume tells whether two directories exist and lie in one file system.
func SameVolume(a, b string) bool {
	serialA, errA := volumeSerial(a)
	serialB, errB := volumeSerial(b)
	return errA == nil && errB == nil && serialA == serialB
}

func volumeSerial(dir string) (uint32, error) {
	f, err := os.Open(dir)
	if err != nil {
		return 0, err
	}
	var info windows.ByHandleFileInformation
	err = windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info)
	return info.VolumeSerialNumber, errors.Join(err, f.Close())
}

// OnDisk tells whether dir exists, since Windows has no file system in memory.
func OnDisk(dir string) bool {
	_, err := os.Stat(dir)
	return err == nil
}

// EnableEscapes makes a console obey the sequences for colors and the cursor, which it would otherwise print.
func EnableEscapes(console *os.File) {
	var mode uint32
	if handle := windows.Handle(console.Fd()); windows.GetConsoleMode(handle, &mode) == nil {
		// Only the legacy console refuses, and its text stays readable.
		_ = windows.SetConsoleMode(handle, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	}
}

// ReadNow should read from a pipe without waiting, but the pipes of Windows always block. So it reads nothing, and returns -1,
// which means that the pipe is empty for now.
func ReadNow(uintptr, []byte) int { return -1 }
