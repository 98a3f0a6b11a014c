//go:build unix

package platform

import (
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// These are the signals that package syscall lacks on Windows.
const (
	SIGUSR1 = syscall.SIGUSR1
	SIGSTOP = syscall.SIGSTOP
	SIGCONT = syscall.SIGCONT
)

// OwnGroup makes a command lead a process group, which the terminal's Ctrl-C does not reach.
func OwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// OwnSession is OwnGroup without a controlling terminal.
func OwnSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// InForeground tells whether a terminal's input is meant for this process, which it is not after "&" in a shell.
func InForeground(terminal *os.File) bool {
	group, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && group == syscall.Getpgrp()
}

// Group is a running command and everything that it starts.
type Group struct {
	Cmd    *exec.Cmd
	member string // the id of the process that Empty last found running
}

// StartGroup starts a command with OwnGroup or OwnSession.
func StartGroup(cmd *exec.Cmd, attr *syscall.SysProcAttr) (*Group, error) {
	cmd.SysProcAttr = attr
	return &Group{Cmd: cmd}, cmd.Start()
}

// Terminate asks the processes to end.
func (g *Group) Terminate() { _ = syscall.Kill(-g.Cmd.Process.Pid, syscall.SIGTERM) }

// Suspend keeps the processes from running until Resume. It lists none of them here, where Processes does that.
func (g *Group) Suspend() (members []Process, _ error) {
	_ = syscall.Kill(-g.Cmd.Process.Pid, SIGSTOP) // it succeeds if it reaches any of them, so its error says little
	return nil, nil
}

// Resume undoes Suspend.
func (g *Group) Resume() { _ = syscall.Kill(-g.Cmd.Process.Pid, SIGCONT) }

// Empty tells that every process has ended.
func (g *Group) Empty() bool { return syscall.Kill(-g.Cmd.Process.Pid, 0) != nil || g.onlyZombies() }

// Kill ends the processes that are left.
func (g *Group) Kill() { KillOrphanedGroup(g.Cmd.Process.Pid) }

// KillOrphanedGroup ends a group that another process started, by the id of its leader.
func KillOrphanedGroup(pid int) { _ = syscall.Kill(-pid, syscall.SIGKILL) }

// CPUTime returns what this process has spent, or 0 if the system does not say.
func CPUTime() time.Duration {
	var own syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &own)
	return time.Duration(own.Utime.Nano() + own.Stime.Nano())
}

// CopyInBackground starts a process that copies a pipe to a file until the pipe ends, and may outlive this one.
func CopyInBackground(to, pipe *os.File) error {
	if err := syscall.SetNonblock(int(pipe.Fd()), false); err != nil {
		return err
	}
	cat := exec.Command("cat")
	cat.Stdin, cat.Stdout, cat.SysProcAttr = pipe, to, OwnSession()
	return cat.Start()
}
