package work

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReasonsAreTheSameIfOnlyTheirItemsDiffer(t *testing.T) {
	first, second := itemNamesOf("q/1", []byte(`{"file":"a b.png"}`)), itemNamesOf("q/3", []byte(`{"file":"longer.png"}`))
	for want, pairs := range map[bool][][2]string{
		true: {{"q/1 is bad", "q/3 is bad"}, {"line 3: 1 is bad", "line 3: 3 is bad"}, {"no 'a b.png'", "no 'longer.png'"},
			{"x: …cannot open a b.png", "x: …not open longer.png"}, {"x: …b.png or a b.png", "x: …ng or longer.png"}},
		false: {{"HTTP 401", "HTTP 403"}, {"the command ended with 1", "the command ended with 3"}, {"found", "not found"},
			{"q/1 is bad", "q/2 is bad"}, {"x: …cannot open it", "x: …cannot read it"}, {"x: …same", "y: …same"}},
	} {
		for _, pair := range pairs {
			if sameReason(failureText{pair[0], first}, failureText{pair[1], second}) != want {
				t.Errorf("%q: want %v", pair, want)
			}
		}
	}
}

// screen collects what a Folder shows.
type screen struct {
	repeatFolder
	shown strings.Builder
}

func newScreen() *screen {
	s := &screen{}
	s.Say = func(message string) { s.shown.WriteString(message + "\n") }
	return s
}

func (s *screen) run(key string, lines ...string) *foldedJob {
	j := s.Begin(key, nil)
	write := j.Filter(func(lines []byte) { s.shown.Write(lines) })
	for _, line := range lines {
		write([]byte(line + "\n"))
	}
	return j
}

func (s *screen) expect(t *testing.T, want string) {
	t.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := s.shown.String(); got != want {
		t.Errorf("got %.200q, want %.200q", got, want)
	}
	s.shown.Reset()
}

func TestOnlyTheRepeatedLinesOfFailedJobsAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScreen()
		a, b := s.run("q/a", "start a", "down"), s.run("q/b", "start b", "down")
		if !b.Fail("down", false) || a.Fail("down", true) {
			t.Error("only the first failure is new")
		}
		s.expect(t, "start a\ndown\n")
		s.run("q/c", "start c", "full", "down").Fail("full", true)
		s.expect(t, "start c\nfull\ndown\n")
		s.run("q/d", "start d").End()
		s.expect(t, "start d\n")
		s.run("q/hangs", "start hangs")
		time.Sleep(holdFor)
		s.expect(t, "start hangs\n")
		time.Sleep(10 * countEvery)
		s.expect(t, "2 attempts failed like q/b, 1 item parked: down\n")
		s.Reset()
		s.run("q/e", "down").Fail("down", false)
		s.expect(t, "down\n")
	})
}

func TestTheBoundsLoseNeitherALineNorACount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScreen()
		const reasons = 2 * maxLines
		for i := range 2 * reasons {
			why := fmt.Sprint("error ", i/2)
			s.run("q/a", why).Fail(why, false)
		}
		s.Count()
		if len(s.lines) > maxLines || len(s.reasons) > maxReasons {
			t.Errorf("%d lines and %d reasons are kept", len(s.lines), len(s.reasons))
		}
		if shown := s.shown.String(); strings.Count(shown, "2 attempts") != reasons || strings.Count(shown, "\n") != 2*reasons {
			t.Error("not every reason has its line and its count")
		}
		s.shown.Reset()
		long := strings.Repeat("x", maxHeldBytes)
		s.run("q/a", long)
		s.run("q/b", long)
		s.expect(t, long+"\n"+long+"\n")
	})
}
