package program

import (
	"context"
	"os/exec"
	"runtime"
	"syscall"

	"raftboard/internal/platform"
)

const onWindows = runtime.GOOS == "windows"

// Command describes a program with its arguments. It has no path yet, so only a Starter can start it.
func Command(argv ...string) *exec.Cmd { return &exec.Cmd{Args: argv} }

// Shell returns the arguments that run a line in the system's shell.
func Shell(line string) []string {
	if onWindows {
		return []string{"cmd", "/c", line}
	}
	return []string{"sh", "-c", line}
}

// Starter starts programs. In the first process of a container, it also reaps every child that it has not started.
// So all children whose exit status matters must come from one Starter.
type Starter struct {
	reaper  *reaper
	console console
}

// NewStarter returns a Starter, which the caller must close when its programs have ended.
func NewStarter() Starter { return Starter{reaper: newReaper(), console: currentConsole()} }

// Close gives a console of Windows its earlier encoding back.
func (s Starter) Close() { s.console.restore() }

// Running is a program that was started.
type Running struct {
	Group *platform.Group // nil unless Start was asked for one
	// Disown lets the reaper collect the program, for a caller that does not need the exit status. Unless Disown is called, an ended
	// program blocks the reaping of orphans until Wait.
	Disown func()

	cmd *exec.Cmd
}

// Start starts a Command. The group is platform.OwnGroup, platform.OwnSession, or nil to stay in this process's group.
// The caller must call Wait.
func (s Starter) Start(cmd *exec.Cmd, group *syscall.SysProcAttr) (_ *Running, err error) {
	if group != nil {
		cmd.SysProcAttr = group
	}
	if cmd.Path == "" {
		if err := prepare(cmd); err != nil {
			return nil, err
		}
	}
	s.console.useUTF8()
	r := &Running{cmd: cmd}
	// spare runs the function, and keeps the reaper away from the new process until Disown is called.
	r.Disown, err = s.reaper.spare(func() (pid int, err error) {
		if group == nil {
			err = cmd.Start()
		} else {
			r.Group, err = platform.StartGroup(cmd, group)
		}
		if err != nil {
			return 0, err
		}
		return cmd.Process.Pid, nil
	})
	return r, err
}

// Wait is exec.Cmd's Wait.
func (r *Running) Wait() error {
	defer r.Disown()
	return r.cmd.Wait()
}

// Run starts a Command in this process's group, and waits for it. It kills the program if ctx ends first.
func (s Starter) Run(ctx context.Context, cmd *exec.Cmd) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	running, err := s.Start(cmd, nil)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	return running.Wait()
}
