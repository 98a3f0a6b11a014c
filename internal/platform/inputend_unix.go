//go:build unix

package platform

import (
	"errors"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// PipeAtEnd tells, without reading or waiting, whether a pipe or socket is empty and has lost its last writer.
func PipeAtEnd(pipe *os.File) (atEnd bool) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) { atEnd = isReadable(int(fd)) && isEmpty(int(fd)) })
	return err == nil && atEnd
}

func isReadable(fd int) bool {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		if !errors.Is(err, unix.EINTR) {
			return ready > 0
		}
	}
}

func isEmpty(fd int) bool {
	fionread := uint(0x4004667f) // package unix has no name for this request that all systems share
	if runtime.GOOS == "linux" {
		fionread = 0x541b
	}
	waiting, err := unix.IoctlGetInt(fd, fionread)
	return err == nil && waiting == 0
}

// PipeWouldBlock tells, without reading or waiting, whether a pipe or socket is empty and still has a writer.
func PipeWouldBlock(pipe *os.File) (blocks bool) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) { blocks = !isReadable(int(fd)) })
	return err == nil && blocks
}
