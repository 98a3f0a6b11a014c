package rig

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// Command prepares a program that runs in dir, and dies with this process.
func Command(ctx context.Context, dir string, words ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// Kill ends a program, if it was started.
func Kill(cmd *exec.Cmd) {
	if cmd != nil && cmd.Process != nil {
		_ = cmd.Process.Kill() // it may have ended by itself
		_ = cmd.Wait()
	}
}

// Client is a program that answers each line of its input with one line.
type Client struct {
	cmd     *exec.Cmd
	orders  io.Writer
	answers *bufio.Reader
}

// StartClient starts a program in dir, where tools/peerbench/programs.sh has put the libraries. It keeps its settings in home.
func StartClient(ctx context.Context, dir, home string, environment []string, words ...string) (c Client, err error) {
	c.cmd = Command(ctx, dir, words...)
	c.cmd.Env = append(environment, "PYTHONPATH=python", "RAFTBOARD_CONFIG_DIR="+home)
	if c.orders, err = c.cmd.StdinPipe(); err != nil {
		return c, err
	}
	answers, err := c.cmd.StdoutPipe()
	if err != nil {
		return c, err
	}
	c.answers = bufio.NewReader(answers)
	return c, c.cmd.Start()
}

// Ask sends a line, and waits for its answer.
func (c Client) Ask(line string) (answer []byte, err error) {
	if _, err = fmt.Fprintln(c.orders, line); err == nil {
		answer, err = c.answers.ReadBytes('\n')
	}
	if err != nil {
		return nil, fmt.Errorf("the client has ended, or took too long: %w", err)
	}
	return answer, nil
}

// KillWhenDone ends the client when the context ends, and so also a call of Ask. The function that it returns takes that back.
func (c Client) KillWhenDone(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = c.cmd.Process.Kill() })
}

// PID is the client's process.
func (c Client) PID() int { return c.cmd.Process.Pid }

// Close ends the client, if it was started.
func (c Client) Close() { Kill(c.cmd) }

// CPUMillis sums the CPU time of some processes. It reads their CPU clocks, because /proc counts only in steps of 10 ms.
func CPUMillis(pids ...int) (sum float64, _ error) {
	for _, pid := range pids {
		var used unix.Timespec
		// This is how clock_getcpuclockid(3) computes the ID of a process's CPU clock.
		if err := unix.ClockGettime(int32(^pid<<3|2), &used); err != nil {
			return 0, fmt.Errorf("reading the CPU time of process %d: %w", pid, err)
		}
		sum += float64(used.Nano()) / 1e6
	}
	return sum, nil
}
