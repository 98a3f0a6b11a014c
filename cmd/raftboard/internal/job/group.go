package job

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/platform"
)

// killAfter is how long the processes of a command may take to end after SIGTERM.
const killAfter = 10 * time.Second

// ExitError says that a command ended with a status other than 0.
type ExitError struct {
	Status int    // as a shell reports it: 128 + n after signal n
	Output string // the end of what it printed, if that was captured
	// Killed is true if a signal has killed the command itself. It is false for a shell that only passes on its child's status.
	Killed bool
}

// Crashed tells whether a signal has killed the command, or the command passes on the status of a child that has crashed or run out of
// memory. A child's SIGTERM or SIGPIPE does not count, because scripts stop their own children with those.
func (e *ExitError) Crashed() bool {
	fatal := []syscall.Signal{syscall.SIGILL, syscall.SIGABRT, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGKILL, syscall.SIGSEGV}
	return e.Killed || slices.Contains(fatal, syscall.Signal(e.Status-128))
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
	return text + ": " + errorAndEnd(e.Output, reasonBytes-len(" without completing its item"))
}

// StoppedError says that a command was told to stop before it ended.
type StoppedError struct {
	Cause  error
	Output string // as in ExitError

	survivors []platform.Process
	// keptOpen is true if a process that could not be found still holds the command's output open.
	keptOpen bool
}

func (e *StoppedError) Error() string { return e.Cause.Error() }
func (e *StoppedError) Unwrap() error { return e.Cause }

// Complete tells that nothing is known to have survived the stop.
func (e *StoppedError) Complete() bool { return len(e.survivors) == 0 && !e.keptOpen }

// Fate returns a clause that says whether a stopped command has really ended, to append to a message. It is empty
// unless err is a StoppedError.
func Fate(err error) string {
	const told = "; the command was told to stop, but "
	switch stopped, is := errors.AsType[*StoppedError](err); {
	case !is:
		return ""
	case len(stopped.survivors) > 0:
		return fmt.Sprintf(told+"%d of its processes could not be killed; see ps -fp %d", len(stopped.survivors), stopped.survivors[0].ID)
	case stopped.keptOpen:
		return told + "a process that it detached still runs"
	}
	return "; the command was stopped"
}

// Process is a running command that leads a process group.
type Process struct {
	group   *platform.Group
	tree    tree
	guard   *Guard
	census  *census
	running *program.Running
	// Hold may be set before Wait, which then suspends the command while the hold is in doubt.
	Hold *Hold
	// BeforeStop may be set before Wait, which calls it before it signals the command.
	BeforeStop func()
	// Forget tells the guard to leave the group alone from now on.
	Forget func()
}

// Start starts a command under the guard, which kills the command's processes if this process dies. The command gets no
// controlling terminal, so a password prompt fails instead of suspending it for ever. The caller must call Wait.
func (g *Guard) Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{guard: g, census: &g.census, tree: tree{mark: strconv.FormatUint(rand.Uint64(), 36)}}
	if cmd.Env == nil {
		cmd.Env = os.Environ()
	}
	cmd.Env = append(cmd.Env, markVariable+"="+p.tree.mark)
	running, err := g.starter.Start(cmd, platform.OwnSession())
	if err != nil {
		return nil, err
	}
	p.running = running
	p.group = running.Group
	p.tree.leader = cmd.Process.Pid
	p.Forget = g.watch(&p.tree)
	return p, nil
}

// Wait waits for the command. If ctx ends first, Wait stops all its processes with SIGTERM and then SIGKILL,
// and returns a StoppedError with the cause of ctx however the command ended.
func (p *Process) Wait(ctx context.Context) error {
	ended, stopped := make(chan struct{}), make(chan error, 1)
	go func() { stopped <- p.supervise(ctx, ended) }()
	err := AsExitError(p.running.Wait())
	close(ended)
	if cause := <-stopped; cause != nil {
		return &StoppedError{Cause: cause, survivors: slices.DeleteFunc(p.tree.members, func(m platform.Process) bool { return !m.Runs() })}
	}
	if exit, ok := errors.AsType[*ExitError](err); ok && exit.Status == 128+int(syscall.SIGTERM) {
		// Somebody else has sent the SIGTERM. A service manager sends it to every process, so give the others time to end too.
		await(time.Now().Add(killAfter), p.group.Empty)
	}
	return err
}

// supervise stops or suspends the command when it must not run. It returns the cause of a stop, or nil once the command's own process
// has ended by itself, which closes ended.
func (p *Process) supervise(ctx context.Context, ended <-chan struct{}) error {
	if p.Hold != nil && p.Hold.Keep != nil {
		defer p.Hold.Keep()()
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-ended:
			if ctx.Err() == nil {
				return nil
			}
		case <-p.Hold.nextCheck():
			if !p.Hold.inDoubt() {
				continue
			}
			if cause := p.suspendWhileInDoubt(ctx, ended); cause != nil {
				return cause
			}
		}
	}
	if p.BeforeStop != nil {
		p.BeforeStop()
	}
	if wait, is := errors.AsType[*EndedByWait](context.Cause(ctx)); is {
		p.stopAtWait(wait.dir)
	} else {
		p.stop(ended)
	}
	return context.Cause(ctx)
}

// stop ends all processes of the command. ended is closed when the command's own process has ended.
func (p *Process) stop(ended <-chan struct{}) {
	// Find the processes before any is signalled. Once a parent has died, its children may no longer be traceable to the command.
	p.tree.find(p.census.take())
	p.group.Terminate()
	p.tree.terminateOutsiders()
	deadline := time.Now().Add(killAfter)
	select {
	case <-ended: // A shell dies of SIGTERM at once, while the program that it started may still be saving its work.
		await(deadline, func() bool { return p.tree.ended(p.census) && p.group.Empty() })
	case <-time.After(killAfter):
	}
	p.kill()
}

func (p *Process) kill() {
	p.tree.find(p.census.take())
	p.group.Kill()
	killTrees(p.census, &p.tree)
}

// AsExitError gives the error of a process that has failed the status that a shell would report.
func AsExitError(err error) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	status, killed := program.Status(exit.ProcessState)
	return &ExitError{Status: status, Killed: killed}
}
