package job

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"syscall"
	"time"

	"raftboard/internal/platform"
)

// killAfter is how long the processes of a command may take to end after SIGTERM.
const killAfter = 10 * time.Second

// ExitError says that a command ended with a status other than 0.
type ExitError struct {
	Status int    // as a shell reports it: 128 + n after signal n
	Output string // the end of its standard error, or else of its standard output, if they were captured
}

func (e *ExitError) Error() string {
	text := fmt.Sprintf("the command ended with %d", e.Status)
	if e.Output != "" {
		text += ": " + e.Output
	}
	return text
}

// UnfinishedError says that a command which has to complete its item exited with 0, which alone completes nothing.
type UnfinishedError struct {
	Output string // the end of its standard output, or else of its standard error, if they were captured
}

func (e *UnfinishedError) Error() string {
	const text = "the command ended without completing its item"
	if e.Output == "" {
		return text
	}
	return text + ": " + lastBytes(e.Output, reasonBytes-len(" without completing its item"))
}

// Process is a running command that leads a process group.
type Process struct {
	group  *platform.Group
	waited func() // tells the reaper
	// Forget tells the guard to leave the group alone from now on.
	Forget func()
}

// Start starts a command under the guard. It gets no controlling terminal, so a password prompt fails
// instead of suspending the command for ever. The caller must call Wait.
func (g *Guard) Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{}
	waited, err := g.reaper.spare(func() (pid int, err error) {
		if p.group, err = platform.StartGroup(cmd, platform.OwnSession()); err != nil {
			return 0, err
		}
		return cmd.Process.Pid, nil
	})
	if err != nil {
		return nil, err
	}
	p.waited, p.Forget = waited, g.watch(cmd.Process.Pid)
	return p, nil
}

// Wait waits for the command. If ctx ends first, Wait stops the group with SIGTERM and then SIGKILL,
// and returns the cause of ctx however the command ended.
func (p *Process) Wait(ctx context.Context) error {
	ended, stopped := make(chan struct{}), make(chan struct{})
	unhook := context.AfterFunc(ctx, func() {
		defer close(stopped)
		p.stop(ended)
	})
	err := exitError(p.group.Cmd.Wait())
	p.waited()
	close(ended)
	if !unhook() {
		<-stopped
		return context.Cause(ctx)
	}
	if exit, ok := errors.AsType[*ExitError](err); ok && exit.Status == 128+int(syscall.SIGTERM) {
		p.awaitGroup(time.Now().Add(killAfter)) // a service manager may have signalled every process
	}
	return err
}

// stop ends the group. ended is closed when its leader has ended.
func (p *Process) stop(ended <-chan struct{}) {
	p.group.Terminate()
	deadline := time.Now().Add(killAfter)
	select {
	case <-ended:
		p.awaitGroup(deadline)
	case <-time.After(killAfter):
	}
	p.group.Kill()
}

// awaitGroup waits until the group is empty. A shell dies of SIGTERM at once, while the program that it
// started may still be saving its work.
func (p *Process) awaitGroup(deadline time.Time) {
	for pause := time.Millisecond; !p.group.Empty() && time.Now().Before(deadline); pause = min(2*pause, 100*time.Millisecond) {
		time.Sleep(pause)
	}
}

func exitError(err error) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return &ExitError{Status: 128 + int(status.Signal())}
	}
	return &ExitError{Status: exit.ExitCode()}
}
