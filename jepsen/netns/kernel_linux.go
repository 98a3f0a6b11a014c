package netns

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// This file has the system calls that only Linux offers. kernel_other.go has stubs for the other systems.

// The requests of ioctl(2) that x/sys does not name.
const (
	fsShutdown = 0x8004587D // FS_IOC_SHUTDOWN
	noLogFlush = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH: the journal is not written out
	fsFreeze   = 0xC0045877 // FIFREEZE
	fsThaw     = 0xC0045878 // FITHAW
)

func onFirstThread() bool { return unix.Gettid() == os.Getpid() }

func enterNamespace(file *os.File) error { return unix.Setns(int(file.Fd()), unix.CLONE_NEWNET) }

func groupThatDiesWithThread() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

func shutDownFileSystem(fd int) error { return unix.IoctlSetPointerInt(fd, fsShutdown, noLogFlush) }
func freezeFileSystem(fd int) error   { return unix.IoctlSetInt(fd, fsFreeze, 0) }
func thawFileSystem(fd int) error     { return unix.IoctlSetInt(fd, fsThaw, 0) }
func unmountNow(dir string) error     { return unix.Unmount(dir, 0) }
func unmountLazily(dir string) error  { return unix.Unmount(dir, unix.MNT_DETACH) }

func allocate(file *os.File, offset, size int64) error {
	return unix.Fallocate(int(file.Fd()), 0, offset, size)
}

func killProcess(pid int) error { return unix.Kill(pid, unix.SIGKILL) }
