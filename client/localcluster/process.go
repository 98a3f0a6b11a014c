package localcluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"raftboard/client/profile"
	"raftboard/internal/platform"
)

// Process is one child. It is to end when its standard input closes, so that it never outlives the
// parent; it has a process group of its own, so that Ctrl-C reaches the parent alone.
type Process struct {
	Name  string
	Stdin io.WriteCloser

	cmd   *exec.Cmd
	ended chan struct{}
	err   error // how it ended; set before ended is closed
}

// Spawn starts a binary. What it says goes to NAME.log in dir.
func Spawn(binary, dir, name string, args ...string) (*Process, error) {
	log, err := os.OpenFile(filepath.Join(dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the child has its own copy
	cmd := exec.Command(binary, args...)
	cmd.Args[0] = "raftboard" // under this name a test binary of the command line is one
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.Env = ownEnv()
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	// A paused child cannot see its input close. If the parent dies, Unix resumes the group, and Windows ends it.
	group, err := platform.StartGroup(cmd, platform.OwnGroup())
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}
	p := &Process{Name: name, Stdin: stdin, cmd: cmd, ended: make(chan struct{})}
	go func() { // ends with the child, which kill ends at the latest
		defer close(p.ended)
		p.err = cmd.Wait()
		if runtime.GOOS == "windows" {
			group.Kill() // frees its handle
		}
	}()
	return p, nil
}

// ownEnv is the environment without what would configure a command, be it a variable or the user's profile.
func ownEnv() []string {
	out := []string{profile.Variable + "=" + profile.None}
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "RAFTBOARD_") && !strings.HasPrefix(v, "NOTIFY_SOCKET=") {
			out = append(out, v)
		}
	}
	return out
}

// Alive tells whether the child runs.
func (p *Process) Alive() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// PID is the id of the child's process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Wait waits for the end of the child; an exit status above 0 is an error, and so is a kill.
func (p *Process) Wait() error {
	<-p.ended
	return p.err
}

// Signal reaches this child and nobody else. On Windows it can only kill, pause and resume.
func (p *Process) Signal(s os.Signal) error {
	if !p.Alive() {
		return nil
	}
	if err := platform.Signal(p.cmd.Process, s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("%s: %v: %w", p.Name, s, err)
	}
	return nil
}

// Kill ends the child as a power cut would, and waits for it. A stopped child dies as well.
func (p *Process) Kill() {
	if p.Signal(os.Kill) == nil {
		<-p.ended
	}
	p.Stdin.Close()
}

// Stop asks the child to end, and kills it when it takes too long.
func (p *Process) Stop(patience time.Duration) {
	p.Stdin.Close()
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-p.ended:
	case <-timer.C:
		p.Kill()
	}
}

// LastWords are the end of the child's log, for an error that concerns it.
func (p *Process) LastWords() string {
	raw, err := os.ReadFile(filepath.Join(p.cmd.Dir, p.Name+".log"))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(raw[max(0, len(raw)-2000):]))
}
