package platform

import (
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// FilledPipe returns the read end of a pipe that holds data and has no writer. It returns nil if the data might not
// fit, or if it gets no pipe.
func FilledPipe(data []byte) *os.File {
	const smallestPipe = 4096
	var ends [2]int
	if len(data) > smallestPipe || unix.Pipe2(ends[:], unix.O_CLOEXEC) != nil {
		return nil
	}
	n, _ := unix.Write(ends[1], data)
	_ = unix.Close(ends[1])
	if n != len(data) {
		_ = unix.Close(ends[0])
		return nil
	}
	return os.NewFile(uintptr(ends[0]), "|0")
}

// OutputPipe carries the stdout or stderr of a child. It is registered with Go's poller only when Rest is called, because waking
// the poller and a goroutine for each event is a large part of what a short command costs.
type OutputPipe struct {
	W     *os.File // the child's end
	Early []byte   // what ReadBriefly has read

	fd   int
	rest *os.File
}

// NewOutputPipe makes a pipe, which the caller must close.
func NewOutputPipe() (*OutputPipe, error) {
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC); err != nil {
		return nil, os.NewSyscallError("pipe2", err)
	}
	return &OutputPipe{W: os.NewFile(uintptr(ends[1]), "|1"), fd: ends[0]}, nil
}

// Rest returns the file from which to read what follows Early.
func (p *OutputPipe) Rest() *os.File {
	if p.rest == nil {
		_ = unix.SetNonblock(p.fd, true) // it fails only for a closed descriptor
		p.rest = os.NewFile(uintptr(p.fd), "|0")
	}
	return p.rest
}

// Close closes both ends. Call it once.
func (p *OutputPipe) Close() {
	_ = p.W.Close()
	if p.rest != nil {
		_ = p.rest.Close()
	} else {
		_ = unix.Close(p.fd)
	}
}

// ReadBriefly reads the pipes into Early on this thread, and tells whether all of them came to their end. It gives
// up after the time limit, or once one of them has brought 64 KiB.
func ReadBriefly(limit time.Duration, pipes ...*OutputPipe) (ended bool) {
	polled := make([]unix.PollFd, len(pipes))
	for i, p := range pipes {
		polled[i] = unix.PollFd{Fd: int32(p.fd), Events: unix.POLLIN}
	}
	for open, deadline := len(pipes), time.Now().Add(limit); open > 0; {
		left := time.Until(deadline)
		if left <= 0 {
			return false
		}
		if _, err := unix.Ppoll(polled, new(unix.NsecToTimespec(int64(left))), nil); err == unix.EINTR {
			continue
		} else if err != nil {
			return false
		}
		for i, p := range pipes {
			switch events := polled[i].Revents; {
			case events&unix.POLLIN != 0:
				p.Early = slices.Grow(p.Early, 1024)
				n, _ := unix.Read(p.fd, p.Early[len(p.Early):cap(p.Early)])
				p.Early = p.Early[:len(p.Early)+max(n, 0)]
				if n <= 0 || len(p.Early) >= 64<<10 {
					return false
				}
			case events == unix.POLLHUP:
				polled[i].Fd = -1 // poll skips it
				open--
			case events != 0:
				return false
			}
		}
	}
	return true
}
