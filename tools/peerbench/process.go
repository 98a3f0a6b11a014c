package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"raftboard/internal/concurrent"
)

const (
	startWithin = 30 * time.Second
	lookEvery   = 50 * time.Millisecond
)

// process is one server of a system that raftboard is compared with. Its output goes to NAME.log in home.
type process struct {
	name, home string
	command    []string
	owner      *syscall.Credential // nil: this process's user
	endSignal  syscall.Signal      // 0: SIGKILL

	cmd   *exec.Cmd
	ended chan struct{}
}

func (p *process) start() error {
	log, err := os.OpenFile(filepath.Join(p.home, p.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the child has its own copy
	cmd := exec.Command(p.command[0], p.command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = p.home, log, log
	cmd.Env = childEnv()
	p.endSignal = cmp.Or(p.endSignal, syscall.SIGKILL)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: p.endSignal, Credential: p.owner}
	if err := cmd.Start(); err != nil {
		return err
	}
	p.cmd, p.ended = cmd, make(chan struct{})
	go func() { // this ends when the child exits, at the latest through p.kill
		defer close(p.ended)
		_ = cmd.Wait() // an error is expected, because a signal ends the child
	}()
	return nil
}

// childEnv returns a minimal environment, so that none of the user's variables configures a server.
func childEnv() []string {
	env := []string{"PATH=" + os.Getenv("PATH")}
	// raftboard's nodes inherit the settings of Go's runtime, so the peers must too.
	for _, name := range []string{"GOGC", "GOMEMLIMIT", "GOMAXPROCS", "GODEBUG"} {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// children lists the child processes of the server's main thread. If /proc does not list them, it returns none, and the
// benchmark counts their CPU time as a disturbance by other programs.
func (p *process) children() (pids []int) {
	list, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", p.cmd.Process.Pid))
	for field := range strings.FieldsSeq(string(list)) {
		if pid, err := strconv.Atoi(field); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

func (p *process) alive() bool {
	if p.cmd == nil {
		return false
	}
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

func (p *process) kill() {
	if p.alive() && p.cmd.Process.Signal(p.endSignal) == nil {
		<-p.ended
	}
}

// fail kills or stops the process. back lets it run again, and waits until takesPart succeeds.
func (p *process) fail(how fault, takesPart func(context.Context) error) (back func(context.Context) error, err error) {
	revive := p.start
	if how == stopped {
		revive = func() error { return p.cmd.Process.Signal(syscall.SIGCONT) }
		err = p.cmd.Process.Signal(syscall.SIGSTOP)
	} else {
		p.kill()
	}
	return func(ctx context.Context) error {
		if err := revive(); err != nil {
			return err
		}
		return await(ctx, p.name+" did not come back", takesPart)
	}, err
}

// await repeats try until it succeeds. If startWithin passes first, it returns an error that begins with complaint.
func await(ctx context.Context, complaint string, try func(context.Context) error) error {
	for deadline := time.Now().Add(startWithin); ; {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s within %v (--keep keeps the logs): %w", complaint, startWithin, err)
		}
		if err := concurrent.Sleep(ctx, lookEvery); err != nil {
			return err
		}
	}
}

// probe reads a page of a node's monitoring port.
func probe(ctx context.Context, addr, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return bodyOf(send(ctx, http.DefaultClient, http.MethodGet, "http://"+addr+path, ""))
}
