package mcp

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/internal/concurrent"
)

// maxLine is large enough for a message with the largest value of a key, even if every byte of that value is escaped.
const maxLine = 8 << 20

// stdio carries one JSON-RPC message a line. The SDK's own transport drops unsent answers at the end
// of the input, and ends at the first bad line. This transport sends those answers, and answers a bad line with an error.
type stdio struct {
	in       *bufio.Reader
	atEOF    func()
	messages chan jsonrpc.Message // closed once the input has ended and every call is answered
	readErr  error                // set before messages is closed
	closed   context.Context
	close    context.CancelFunc

	writing sync.Mutex
	out     io.Writer

	pending  sync.Map // the ids of calls that await an answer
	answered chan struct{}
}

func newStdio(in io.Reader, out io.Writer, atEOF func()) *stdio {
	s := &stdio{in: bufio.NewReader(in), out: out, atEOF: atEOF, messages: make(chan jsonrpc.Message), answered: make(chan struct{}, 1)}
	s.closed, s.close = context.WithCancel(context.Background())
	return s
}

func (s *stdio) Connect(context.Context) (sdk.Connection, error) {
	go s.readAll() // nobody waits for this goroutine, because Close cannot interrupt a read of standard input
	return s, nil
}

func (s *stdio) SessionID() string { return "" }

func (s *stdio) Close() error {
	s.close()
	return nil
}

func (s *stdio) Read(context.Context) (jsonrpc.Message, error) {
	select {
	case message, open := <-s.messages:
		if !open {
			return nil, s.readErr
		}
		return message, nil
	case <-s.closed.Done():
		return nil, io.EOF
	}
}

func (s *stdio) readAll() {
	defer close(s.messages)
	for s.readErr == nil {
		var line []byte
		line, s.readErr = s.readLine()
		if message := s.decode(line); message != nil {
			s.track(message)
			select {
			case s.messages <- message:
			case <-s.closed.Done():
				s.readErr = io.EOF
			}
		}
	}
	s.atEOF()
	for s.owesAnswer() && s.closed.Err() == nil {
		select {
		case <-s.answered:
		case <-s.closed.Done():
		}
	}
}

// readLine reads a whole line, but keeps little more than maxLine bytes of it.
func (s *stdio) readLine() (line []byte, err error) {
	for {
		part, err := s.in.ReadSlice('\n')
		if len(line) <= maxLine {
			line = append(line, part...)
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return line, err
		}
	}
}

// decode returns nil for a blank line, and for a bad one after answering it.
func (s *stdio) decode(line []byte) jsonrpc.Message {
	code, why := jsonrpc.CodeInvalidRequest, "send one JSON-RPC message on each line"
	switch {
	case len(line) > maxLine:
		why = fmt.Sprintf("a message has at most %d bytes: split the content", maxLine)
	case len(bytes.TrimSpace(line)) == 0:
		return nil
	case !json.Valid(line):
		code = jsonrpc.CodeParseError
	default:
		if message, err := jsonrpc.DecodeMessage(line); err == nil {
			return message
		}
	}
	// If the output is broken, the next answer reports that.
	_ = s.writeLine(fmt.Appendf(nil, `{"jsonrpc":"2.0","id":null,"error":{"code":%d,"message":%q}}`, code, why))
	return nil
}

// track notes which calls await an answer. It adds a new call, removes a cancelled one, and ignores other messages.
func (s *stdio) track(message jsonrpc.Message) {
	request, is := message.(*jsonrpc.Request)
	var cancelled sdk.CancelledParams
	switch {
	case !is:
	case request.IsCall():
		s.pending.Store(request.ID, true)
	case request.Method == "notifications/cancelled" && json.Unmarshal(request.Params, &cancelled) == nil:
		if id, err := jsonrpc.MakeID(cancelled.RequestID); err == nil {
			s.pending.Delete(id)
		}
	}
}

func (s *stdio) owesAnswer() bool {
	for range s.pending.Range {
		return true
	}
	return false
}

func (s *stdio) Write(_ context.Context, message jsonrpc.Message) error {
	if response, is := message.(*jsonrpc.Response); is && response.ID.IsValid() {
		if _, awaited := s.pending.LoadAndDelete(response.ID); !awaited {
			return nil // a cancelled call gets no answer
		}
		concurrent.Notify(s.answered)
	}
	line, err := jsonrpc.EncodeMessage(message)
	if err != nil {
		return err
	}
	return s.writeLine(line)
}

func (s *stdio) writeLine(line []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	_, err := s.out.Write(append(line, '\n'))
	return err
}
