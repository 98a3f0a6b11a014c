package job

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"golang.org/x/term"

	"raftboard/internal/concurrent"
	"raftboard/internal/hint"
	"raftboard/internal/platform"
)

// relayFlushTime is how long a Relay waits for the output of background processes after its command has ended. It is short, because
// later output still reaches the user, and is missing only from the log.
const relayFlushTime = 200 * time.Millisecond

// Relay passes the output of a command to this process's own, unchanged, and copies it to a Log.
type Relay struct {
	Log            Log
	stdout, stderr tail
	pipes          map[*outlet]*pipe // by where they lead
	givenUp        chan struct{}     // closed when a stopped command's output has waited long enough for its reader
}

// outlet writes to this process's standard output or error. Such a file has no deadline, so each write runs in a
// goroutine, which is abandoned if it still hangs when givenUp is closed.
type outlet struct {
	file    *os.File
	givenUp <-chan struct{}
	buffer  []byte
	failed  error
}

func (o *outlet) Write(p []byte) (int, error) {
	if o.failed != nil || concurrent.Closed(o.givenUp) {
		return len(p), o.failed
	}
	o.buffer = append(o.buffer[:0], p...)
	written := make(chan error, 1)
	go func() {
		_, err := o.file.Write(o.buffer)
		written <- err
	}()
	select {
	case o.failed = <-written:
	case <-o.givenUp:
	}
	return len(p), o.failed
}

// Start starts the command. If the Log has no writer for a stream, the command writes directly to this process's stream.
func (r *Relay) Start(guard *Guard, cmd *exec.Cmd) (process *Process, err error) {
	r.pipes, r.givenUp = map[*outlet]*pipe{}, make(chan struct{})
	cmd.Stderr, err = r.open(os.Stderr, r.Log.Stderr, &r.stderr)
	// If this process's two streams are the same, as after 2>&1, the command gets one pipe for both. Two would mix up the order.
	cmd.Stdout = cmd.Stderr
	if err == nil && !platform.SameStream(os.Stdout, os.Stderr) {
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
	// A terminal is passed on directly, and so is not logged. Behind a pipe, the command would drop its colors and buffer its lines.
	if term.IsTerminal(int(own.Fd())) {
		_, err := io.WriteString(log, "raftboard: output to a terminal is not logged; to log it, add "+hint.Local.Choose("2>&1 | cat", "> run.log 2>&1")+" to raftboard run\n")
		return own, err
	}
	out := &outlet{file: own, givenUp: r.givenUp}
	p, err := pipeTo(io.MultiWriter(log, end, out))
	if err != nil {
		return nil, err
	}
	r.pipes[out] = p
	return p.W, nil
}

// Finish passes on the rest of the output. ending is the error of Process.Wait, and Finish adds the last words of the output to it.
// If a background process of the command still has a pipe open, Finish lets that process go on printing, even after this one has
// ended. It returns an error if it cannot arrange that.
func (r *Relay) Finish(process *Process, ending error) (err error) {
	deadline := time.Now().Add(relayFlushTime)
	stopped, wasStopped := errors.AsType[*StoppedError](ending)
	if wasStopped {
		giveUp := time.AfterFunc(flushTime, func() { close(r.givenUp) })
		defer giveUp.Stop()
	}
	for out, p := range r.pipes {
		if keptOpen := p.finish(deadline, process.group); keptOpen {
			if wasStopped {
				stopped.keptOpen = true
			}
			err = errors.Join(err, platform.CopyInBackground(out.file, p.Rest()))
		}
		p.Close()
	}
	addLastWords(ending, r.stdout, r.stderr, r.Log)
	return err
}

// Unwritten returns, after Finish, the error of a standard output that could not be written, as on a full disk. The
// command itself has not seen that error. A pipe whose reader has left, such as head, does not count.
func (r *Relay) Unwritten() error {
	for out := range r.pipes {
		if out.failed == nil || !platform.SameStream(out.file, os.Stdout) {
			continue
		}
		if info, err := out.file.Stat(); err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
			return fmt.Errorf("the command's output was lost: %w", out.failed)
		}
	}
	return nil
}
