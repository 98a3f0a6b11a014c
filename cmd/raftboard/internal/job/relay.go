package job

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"time"

	"golang.org/x/term"

	"raftboard/internal/platform"
)

// relayFlushTime is flushTime for a Relay. It is short, because later output is missing only from the log.
const relayFlushTime = 200 * time.Millisecond

// Relay passes the output of a command to this process's own, unchanged, and copies it to a Log.
type Relay struct {
	Log            Log
	stdout, stderr tail
	pipes          map[*os.File]*pipe // by where they lead
}

// Start starts the command. Its streams go straight to their files where the Log has no writer.
func (r *Relay) Start(guard *Guard, cmd *exec.Cmd) (process *Process, err error) {
	r.pipes = map[*os.File]*pipe{}
	cmd.Stderr, err = r.open(os.Stderr, r.Log.Stderr, &r.stderr)
	if cmd.Stdout = cmd.Stderr; err == nil && !sameFile(os.Stdout, os.Stderr) { // after 2>&1, two pipes would mix up the order
		cmd.Stdout, err = r.open(os.Stdout, r.Log.Stdout, &r.stdout)
	}
	if err == nil {
		process, err = guard.Start(cmd)
	}
	for _, p := range r.pipes {
		if err != nil {
			p.Close()
			continue
		}
		_ = p.W.Close()
		p.copyRest()
	}
	return process, err
}

func (r *Relay) open(own *os.File, log io.Writer, end *tail) (*os.File, error) {
	if log == nil {
		return own, nil
	}
	if term.IsTerminal(int(own.Fd())) { // behind a pipe, the command would drop its colors and hold back its lines
		_, err := io.WriteString(log, "raftboard: output to a terminal is not logged; to log it, add 2>&1 | cat to raftboard run\n")
		return own, err
	}
	p, err := pipeTo(io.MultiWriter(log, end, own))
	if err != nil {
		return nil, err
	}
	r.pipes[own] = p
	return p.W, nil
}

func sameFile(a, b *os.File) bool {
	first, err1 := a.Stat()
	second, err2 := b.Stat()
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// Finish passes on the rest of the output, and adds its end to the error of Process.Wait. Background processes
// of the command can go on printing, even after this process has ended, unless Finish returns an error.
func (r *Relay) Finish(process *Process, ending error) (err error) {
	deadline := time.Now().Add(relayFlushTime)
	for own, p := range r.pipes {
		if p.finish(deadline, process.group) {
			if stopped, is := errors.AsType[*StoppedError](ending); is {
				stopped.keptOpen = true
			}
			err = errors.Join(err, platform.CopyInBackground(own, p.Rest()))
		}
		p.Close()
	}
	addLastWords(ending, r.stdout, r.stderr, r.Log.Mask)
	return err
}
