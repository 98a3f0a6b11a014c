package platform

import (
	"os"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// AdoptsOrphans tells whether processes that lose their parent become children of this one.
func AdoptsOrphans() bool {
	var subreaper int32
	_, _, _ = unix.Syscall(unix.SYS_PRCTL, unix.PR_GET_CHILD_SUBREAPER, uintptr(unsafe.Pointer(&subreaper)), 0) // it stays 0 on an error
	return os.Getpid() == 1 || subreaper != 0
}

// EndedChild waits until a child has ended, and returns its id without reaping it. It returns 0 if
// this process has no children.
func EndedChild() int {
	// This is the start of siginfo_t, whose union is aligned like a pointer.
	var info struct {
		_   [3]int32
		_   [0]uintptr
		pid int32
		_   [128]byte
	}
	for unix.Waitid(unix.P_ALL, 0, (*unix.Siginfo)(unsafe.Pointer(&info)), unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	return int(info.pid)
}

// Reap removes a child from the process table, if it has ended.
func Reap(pid int) { _, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil) }

// onlyZombies tells whether all members of a process group have ended. Linux counts them as members until they are reaped, which
// the first process of a container may never do. g.member is the last member that was found running. While it still runs, no
// search through /proc is needed.
func (g *Group) onlyZombies() bool {
	group := strconv.Itoa(g.Cmd.Process.Pid)
	if _, runs := memberState(g.member, group); runs {
		return false
	}
	processes, _ := os.ReadDir("/proc") // without it no zombie is found
	found := false
	for _, p := range processes {
		member, runs := memberState(p.Name(), group)
		if runs {
			g.member = p.Name()
			return false
		}
		found = found || member
	}
	return found
}

// memberState tells whether a process is in the group, and whether it is a member that has not ended. Its stat fields begin with
// the state (Z is a zombie), the parent and the group.
func memberState(pid, group string) (member, runs bool) {
	_, fields := statOf(pid)
	member = len(fields) > 2 && fields[2] == group
	return member, member && fields[0][0] != 'Z'
}
