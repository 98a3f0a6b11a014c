package hook

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/platform"
	"raftboard/transport"
)

const (
	processes   = 4        // of one program; a question that finds all of them busy waits, within its time
	answerBytes = 16 << 10 // the longest answer
)

// question is what a program reads.
type question struct {
	Hook      string           `json:"hook"` // before_write or after_read
	Board     string           `json:"board"`
	Actor     string           `json:"actor"`
	ActingFor string           `json:"acting_for,omitempty"`
	Loop      string           `json:"loop,omitempty"`
	CallID    string           `json:"call_id,omitempty"`
	Operation string           `json:"operation"`
	Texts     []transport.Text `json:"texts"`
	ID        uint64           `json:"id"`
}

// answer is what a program writes. Another name is an error, or a slip would let everything pass.
type answer struct {
	Reject *string `json:"reject"` // the reason, which may be empty; nil accepts
	ID     *uint64 `json:"id"`     // of the question; optional
}

// Program is a rule. Its methods may be called at once.
type Program struct {
	path    string
	starter program.Starter
	free    chan *process // a place for each; nil: not started
	asked   atomic.Uint64
}

// Open starts a program, so that one that cannot run is known at once.
func Open(path string) (*Program, error) {
	p := &Program{path: path, starter: program.NewStarter(), free: make(chan *process, processes)}
	first, err := start(p.starter, path)
	if err != nil {
		p.starter.Close()
		return nil, err
	}
	p.free <- first
	for range processes - 1 {
		p.free <- nil
	}
	return p, nil
}

// Close ends the program when no question is open any more.
func (p *Program) Close() {
	defer p.starter.Close()
	for range processes {
		if one := <-p.free; one != nil {
			one.end()
		}
	}
}

// StepsAtOnce is the transport.Hooks.StepsAtOnce that suits a Program.
const StepsAtOnce = processes

// BeforeWrite is a transport.Hooks.BeforeWrite.
func (p *Program) BeforeWrite(ctx context.Context, e *transport.Exchange) (rejection string, err error) {
	a, err := p.ask(ctx, "before_write", e)
	if a.Reject == nil {
		return "", err
	}
	return cmp.Or(strings.TrimSpace(*a.Reject), "the hook rejected this write without giving a reason"), err
}

// AfterRead is a transport.Hooks.AfterRead.
func (p *Program) AfterRead(ctx context.Context, e *transport.Exchange) error {
	a, err := p.ask(ctx, "after_read", e)
	if err == nil && a.Reject != nil && *a.Reject != "" {
		err = errors.New("it rejects what was read, which cannot be taken back")
	}
	return err
}

func (p *Program) ask(ctx context.Context, hook string, e *transport.Exchange) (a answer, err error) {
	id := p.asked.Add(1)
	var line bytes.Buffer
	to := json.NewEncoder(&line)
	to.SetEscapeHTML(false) // a program may look for its words in the line as it is
	if err := to.Encode(question{Hook: hook, Board: e.Board, Actor: e.Actor.GetPrincipal(), ActingFor: e.Actor.GetActingFor(),
		Loop: e.Loop, CallID: e.CallID, Operation: e.Operation, Texts: e.Texts, ID: id}); err != nil {
		return a, err
	}
	var one *process
	select {
	case one = <-p.free:
	case <-ctx.Done():
		return a, fmt.Errorf("%s: all %d processes are busy", p.path, processes)
	}
	defer func() { p.free <- one }()
	if one != nil {
		if a, err = one.ask(ctx, id, line.Bytes()); err == nil {
			return a, nil
		}
		one.end() // perhaps it had ended after its last answer
		one = nil
	}
	if ctx.Err() != nil {
		return a, fmt.Errorf("%s: no answer in time", p.path)
	}
	if one, err = start(p.starter, p.path); err != nil {
		return a, err
	}
	if a, err = one.ask(ctx, id, line.Bytes()); err != nil {
		one.end()
		one = nil
		err = fmt.Errorf("%s: %w", p.path, err)
	}
	return a, err
}

// process is one run of a program. It answers one question at a time.
type process struct {
	cmd    *exec.Cmd
	group  *platform.Group
	in     io.WriteCloser
	out    io.ReadCloser
	lines  *bufio.Reader
	killed sync.Once

	answered bool // at least once
	echoesID bool // so every later answer needs the id too
}

func start(starter program.Starter, path string) (*process, error) {
	p := &process{cmd: program.Command(path)}
	p.cmd.Stderr = os.Stderr
	var err error
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if p.out, err = p.cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	p.lines = bufio.NewReaderSize(p.out, answerBytes)
	running, err := starter.Start(p.cmd, platform.OwnGroup()) // what it starts ends with it
	if err != nil {
		return nil, err
	}
	running.Disown()
	p.group = running.Group
	return p, nil
}

func (p *process) ask(ctx context.Context, id uint64, line []byte) (a answer, err error) {
	if p.saidMore() {
		return a, errTwoAnswers
	}
	stop := context.AfterFunc(ctx, p.kill)
	err = p.send(line)
	var said []byte
	if err == nil {
		said, err = p.lines.ReadSlice('\n')
	}
	switch {
	case !stop():
		return a, errors.New("no answer in time")
	case errors.Is(err, io.EOF), errors.Is(err, syscall.EPIPE):
		return a, errors.New("it ended without an answer")
	case errors.Is(err, bufio.ErrBufferFull):
		return a, fmt.Errorf("%w: its answer must be one line of at most %d bytes", err, answerBytes)
	case err != nil:
		return a, err
	}
	switch a, err = parseAnswer(said); {
	case err != nil:
		return answer{}, fmt.Errorf(`%.100q is no answer such as {} or {"reject":"why"}: %w`, said, err)
	case p.lines.Buffered() > 0:
		return answer{}, errTwoAnswers
	case a.ID == nil && p.echoesID, a.ID != nil && *a.ID != id:
		return answer{}, fmt.Errorf("%.100q does not answer the question with id %d", said, id)
	}
	p.answered, p.echoesID = true, a.ID != nil
	return a, nil
}

func parseAnswer(line []byte) (answer, error) {
	var a *answer
	from := json.NewDecoder(bytes.NewReader(line))
	from.DisallowUnknownFields()
	if err := from.Decode(&a); err != nil {
		return answer{}, err
	}
	if a == nil || !json.Valid(line) {
		return answer{}, errors.New("the line must hold exactly one object")
	}
	return *a, nil
}

// send writes a question. Without ids, a late line about the previous question would pass for the answer.
// So the program first gets all but the closing brace. Once it has read that, it has finished with the
// previous question, and whatever it has printed since is a surplus line.
func (p *process) send(line []byte) error {
	if p.answered && !p.echoesID {
		end := len(line) - len("}\n")
		if _, err := p.in.Write(line[:end]); err != nil {
			return err
		}
		if err := platform.AwaitDrained(p.in.(syscall.Conn)); err != nil {
			return err
		}
		if p.saidMore() {
			return errTwoAnswers
		}
		line = line[end:]
	}
	_, err := p.in.Write(line)
	return err
}

var errTwoAnswers = errors.New("it gave more than one line as its answer")

// saidMore tells whether something is there to read before a question: it would be taken for the
// answer, and so on with every later one.
func (p *process) saidMore() (more bool) {
	pipe, err := p.out.(syscall.Conn).SyscallConn()
	if err == nil {
		err = pipe.Read(func(fd uintptr) bool {
			more = platform.ReadNow(fd, make([]byte, 1)) > 0
			return true
		})
	}
	return more || err != nil
}

// kill ends the process and whatever it started, and everything that waits for them.
func (p *process) kill() {
	p.killed.Do(func() {
		p.group.Kill()
		p.in.Close()
		p.out.Close()
	})
}

func (p *process) end() {
	p.kill()
	p.cmd.Wait() // how it ended does not matter: it was told to
}
