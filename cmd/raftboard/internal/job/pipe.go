package job

import (
	"errors"
	"io"
	"os"
	"time"

	"raftboard/internal/platform"
)

// pipe carries one output of a command to a writer.
type pipe struct {
	*platform.OutputPipe
	to     io.Writer
	copied chan error // nil unless copyRest was called
}

func pipeTo(to io.Writer) (*pipe, error) {
	p, err := platform.NewOutputPipe()
	return &pipe{OutputPipe: p, to: to}, err
}

// copyEarly copies what platform.ReadBriefly has read.
func (p *pipe) copyEarly() {
	if len(p.Early) > 0 {
		_, _ = p.to.Write(p.Early) // the writers of a Runner cannot fail
	}
}

// copyRest copies an output that has not come to its end yet.
func (p *pipe) copyRest() {
	p.copied = make(chan error, 1)
	rest := p.Rest()
	go func() {
		p.copyEarly()
		_, err := io.Copy(p.to, rest)
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			_ = rest.Close() // as in "run -- yes | head", the command must learn that nobody reads
		}
		p.copied <- err
	}()
}

// catchUp returns once all that the command has written so far is copied. It gives up on Windows, whose pipes have no deadline, and
// if the writer is stuck, because that must not keep the command from being stopped.
func (p *pipe) catchUp() {
	if p.copied == nil || p.Rest().SetReadDeadline(time.Now()) != nil {
		return
	}
	select {
	case err := <-p.copied:
		if hasEnded := !errors.Is(err, os.ErrDeadlineExceeded); hasEnded {
			p.copied <- err
			return
		}
		_ = p.Rest().SetReadDeadline(time.Time{}) // it has just taken a deadline
		_, _ = p.to.Write(p.readNow())
		p.Early = nil
		p.copyRest()
	case <-time.After(flushTime):
		_ = p.Rest().SetReadDeadline(time.Time{})
	}
}

// readNow returns what the pipe holds, without waiting.
func (p *pipe) readNow() (held []byte) {
	if raw, err := p.Rest().SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			held = make([]byte, largestPipe)
			held = held[:max(platform.ReadNow(fd, held), 0)]
		})
	}
	return held
}

// largestPipe is the most that a pipe can hold.
const largestPipe = 1 << 20

// finish waits for the end of the output, and tells whether a process kept it open past the deadline.
func (p *pipe) finish(deadline time.Time, writers *platform.Group) (keptOpen bool) {
	if p.copied == nil {
		return false
	}
	if errors.Is(p.Rest().SetReadDeadline(deadline), os.ErrNoDeadline) { // a pipe of Windows has no deadline, so its writers must end
		kill := time.AfterFunc(time.Until(deadline), writers.Kill)
		<-p.copied //nolint:errcheck // without a deadline, its error says nothing about the writers
		return !kill.Stop()
	}
	if err := <-p.copied; !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	// If this process was slow, the command's own output is still in the pipe. These reads do not block.
	raw, err := p.Rest().SyscallConn()
	if err != nil {
		return true
	}
	_ = raw.Control(func(fd uintptr) {
		rest := make([]byte, largestPipe)
		n := platform.ReadNow(fd, rest)
		_, _ = p.to.Write(rest[:max(n, 0)])
		keptOpen = platform.ReadNow(fd, rest) != 0 // 0 is the end of the output, which means that no writer is left
	})
	return keptOpen
}
