package platform

import (
	"cmp"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// AwaitDrained waits until the reader of a pipe has taken everything that was written. It fails when
// either end is closed. The kernel has no event for an empty pipe, so it polls.
func AwaitDrained(writeEnd syscall.Conn) error {
	pipe, err := writeEnd.SyscallConn()
	unread := 1 // the bytes in the pipe; any positive number starts the loop
	pause := 10 * time.Microsecond
	for err == nil && unread > 0 {
		closedErr := pipe.Control(func(fd uintptr) {
			if unread, err = unix.IoctlGetInt(int(fd), unix.TIOCINQ); unread == 0 {
				return
			}
			// Sleep in ppoll, which returns early if the reader closes its end.
			timeout := unix.NsecToTimespec(int64(pause))
			if hungUp, _ := unix.Ppoll([]unix.PollFd{{Fd: int32(fd)}}, &timeout, nil); hungUp > 0 {
				err = syscall.EPIPE
			}
		})
		err = cmp.Or(closedErr, err)
		pause = min(2*pause, 5*time.Millisecond)
	}
	return err
}
