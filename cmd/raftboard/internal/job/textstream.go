package job

import (
	"bytes"
	"sync"
	"time"
	"unicode/utf8"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
)

const (
	// streamPause is the least time between two small pieces, in which more text can gather.
	streamPause = 25 * time.Millisecond
	// streamBacklog bounds the unsent text. It holds all that a step may print, so that an outage never holds up a step's command.
	streamBacklog = 2 * LongestOutput
)

// TextStream turns what is written to it into pieces, each a JSON string of whole characters. Bytes that are no UTF-8 become U+FFFD.
// A write waits only while much text is unsent.
type TextStream struct {
	send func(piece []byte) error
	done chan struct{}

	mu      sync.Mutex
	changed *sync.Cond
	unsent  []byte
	closed  bool
	err     error
}

// NewTextStream returns a stream that calls send for one piece after the other, until that fails. The caller must call Close.
func NewTextStream(send func(piece []byte) error) *TextStream {
	s := &TextStream{send: send, done: make(chan struct{})}
	s.changed = sync.NewCond(&s.mu)
	go s.run()
	return s
}

// Write never fails, so that whoever else gets the same text gets all of it.
func (s *TextStream) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.unsent) >= streamBacklog {
		s.changed.Wait()
	}
	if s.err == nil {
		s.unsent = append(s.unsent, p...)
		s.changed.Broadcast()
	}
	return len(p), nil
}

// Close sends the rest, and returns the error of send, if any.
func (s *TextStream) Close() error {
	s.mu.Lock()
	s.closed = true
	s.changed.Broadcast()
	s.mu.Unlock()
	<-s.done
	return s.err
}

func (s *TextStream) run() {
	defer close(s.done)
	for {
		piece, hurries := s.next()
		if piece == nil {
			return
		}
		began := time.Now()
		if err := s.send(piece); err != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.err, s.unsent = err, nil
			s.changed.Broadcast()
			return
		}
		if !hurries {
			time.Sleep(streamPause - time.Since(began))
		}
	}
}

// next waits for text, and takes as much of it as fits into a piece. The piece is nil at the end. hurries says that there is no use
// in waiting for more text before the following piece.
func (s *TextStream) next() (piece []byte, hurries bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.closed && wholeCharacters(s.unsent) == 0 {
		s.changed.Wait()
	}
	n := len(s.unsent)
	if !s.closed {
		n = wholeCharacters(s.unsent)
	}
	if n == 0 {
		return nil, false
	}
	// Escapes make the JSON up to six times as long as its text, so the text is halved until that fits.
	for room := boardpb.MaxPieceBytes - len(`""`); piece == nil || len(piece) > boardpb.MaxPieceBytes; room /= 2 {
		if n > room {
			n, hurries = wholeCharacters(s.unsent[:room]), true
		}
		piece = jsonform.AppendString(nil, string(bytes.ToValidUTF8(s.unsent[:n], []byte("\uFFFD"))))
	}
	s.unsent = s.unsent[n:]
	s.changed.Broadcast()
	return piece, hurries || s.closed
}

// wholeCharacters is the length of a text without a last character whose other bytes are still to come.
func wholeCharacters(text []byte) int {
	for i := len(text) - 1; i >= max(0, len(text)-utf8.UTFMax+1); i-- {
		if utf8.RuneStart(text[i]) && !utf8.FullRune(text[i:]) {
			return i
		}
	}
	return len(text)
}
