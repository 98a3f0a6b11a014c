package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// side is one contestant of the benchmark: a client process with its own servers.
type side struct {
	name, steps string
	programs    string // the directory with the binary and the clients
	isEarlier   bool
	costs       []cost // of each round

	home    string
	servers servers
	client  *exec.Cmd
	orders  io.Writer
	answers *bufio.Reader
}

// cost is CPU time in milliseconds.
type cost struct{ client, server float64 }

func (c cost) total() float64 { return c.client + c.server }

func (s *side) String() string {
	if s.isEarlier {
		return s.name + ", earlier"
	}
	return s.name
}

func (s *side) start(ctx context.Context, o settings) (err error) {
	if s.home, err = os.MkdirTemp(o.dir, "raftboard-jobs-"); err != nil {
		return err
	}
	home, err := filepath.Abs(s.home) // the servers run in other directories
	if err != nil {
		return err
	}
	if s.name == bullMQ {
		s.servers, err = startRedis(ctx, home)
	} else {
		s.servers, err = startNodes(ctx, filepath.Join(s.programs, "raftboard"), home, o.nodes)
	}
	if err != nil {
		return err
	}
	program := map[string][]string{
		"go":           {"./goclient"},
		"python":       {"python", "client.py", "threads"},
		"python-async": {"python", "client.py", "asyncio"},
		"typescript":   {"node", "client.mjs"},
		bullMQ:         {"node", "bullmq/bullmq.mjs"},
	}[s.name]
	s.client = command(ctx, s.programs, append(program, s.steps, strconv.Itoa(o.slots))...)
	s.client.Env = append(s.servers.environment(), "PYTHONPATH=python", "RAFTBOARD_CONFIG_DIR="+home)
	if s.orders, err = s.client.StdinPipe(); err != nil {
		return err
	}
	answers, err := s.client.StdoutPipe()
	if err != nil {
		return err
	}
	s.answers = bufio.NewReader(answers)
	return s.client.Start()
}

func (s *side) close() error {
	kill(s.client)
	if s.servers != nil {
		s.servers.close()
	}
	return os.RemoveAll(s.home)
}

// turn lets the client post and run one batch, checks the results, and returns the mean cost of a job.
func (s *side) turn(ctx context.Context, work batch) (cost, error) {
	// A client whose jobs fail would never answer.
	ctx, cancel := context.WithTimeout(ctx, time.Minute+time.Duration(len(work.items))*time.Second)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = s.client.Process.Kill() })()

	items, _ := json.Marshal(work.items) // every string has an encoding
	if _, err := s.ask(string(items)); err != nil {
		return cost{}, err
	}
	before, err := s.spent()
	if err != nil {
		return cost{}, err
	}
	if _, err := s.ask("run"); err != nil {
		return cost{}, err
	}
	if err := s.servers.awaitResults(ctx, work.pattern); err != nil {
		return cost{}, err
	}
	after, err := s.spent()
	if err != nil {
		return cost{}, err
	}
	results, err := s.ask(work.pattern)
	if err != nil {
		return cost{}, err
	}
	jobs := float64(len(work.items))
	return cost{(after.client - before.client) / jobs, (after.server - before.server) / jobs}, work.check(results)
}

func (s *side) ask(line string) (answer []byte, err error) {
	if _, err = fmt.Fprintln(s.orders, line); err == nil {
		answer, err = s.answers.ReadBytes('\n')
	}
	if err != nil {
		return nil, fmt.Errorf("the client has ended, or took too long: %w", err)
	}
	return answer, nil
}

func (s *side) spent() (cost, error) {
	client, clientErr := cpuMillis(s.client.Process.Pid)
	server, serverErr := cpuMillis(s.servers.pids()...)
	return cost{client, server}, errors.Join(clientErr, serverErr)
}

// cpuMillis sums the CPU time of some processes. It reads their CPU clocks, because /proc counts only in steps of 10 ms.
func cpuMillis(pids ...int) (sum float64, _ error) {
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

func command(ctx context.Context, dir string, words ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd
}

func kill(cmd *exec.Cmd) {
	if cmd != nil && cmd.Process != nil {
		_ = cmd.Process.Kill() // it may have ended by itself
		_ = cmd.Wait()
	}
}
