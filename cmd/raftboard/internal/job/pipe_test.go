//go:build unix

package job

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// sharedText can be read while a pipe goes on copying to it.
type sharedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (s *sharedText) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(p)
}

func (s *sharedText) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

func TestAPipeCatchesUpAndGoesOn(t *testing.T) {
	var got sharedText
	p, err := pipeTo(&got)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	p.Early = []byte("early\n")
	p.copyRest()
	write := func(line string) {
		if _, err := p.W.WriteString(line); err != nil {
			t.Fatal(err)
		}
	}
	for lines := 1; lines <= 100; lines++ {
		write("answer\n")
		p.catchUp()
		if want := "early\n" + strings.Repeat("answer\n", lines); got.String() != want {
			t.Fatalf("it has copied %q", got.String())
		}
	}
	write("late\n")
	_ = p.W.Close()
	if keptOpen := p.finish(time.Now().Add(time.Minute), nil); keptOpen || !strings.HasSuffix(got.String(), "answer\nlate\n") {
		t.Errorf("kept open: %v, after %q", keptOpen, got.String())
	}
}
