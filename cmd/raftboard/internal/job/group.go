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

// killAfter is how long a command may take to end after SIGTERM.
const killAfter = 10 * time.Second

// ExitError says that a command ended with a status other than 0.
type ExitError struct {
	Status int    // as a shell reports it: 128 + n after signal n
	Stderr string // the end of its standard error, if that was captured
}

func (e *ExitError) Error() string {
	text := fmt.Sprintf("the command ended with %d", e.Status)
	if e.Stderr != "" {
		text += ": " + e.Stderr
	}
	return text
}

// Wait waits for a started command that leads a process group. If ctx ends first, Wait stops the
// group with SIGTERM and then SIGKILL, and returns the cause of ctx however the command ended.
func Wait(ctx context.Context, group *platform.Group) error {
	ended := make(chan error, 1)
	go func() { ended <- group.Cmd.Wait() }()
	select {
	case err := <-ended:
		return exitError(err)
	case <-ctx.Done():
	}
	group.Terminate()
	defer time.AfterFunc(killAfter, group.Kill).Stop()
	<-ended
	group.Kill() // what the command left behind
	return context.Cause(ctx)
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
