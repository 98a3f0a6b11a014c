package hook_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/cmd/raftboard/hook"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/needs"
	"raftboard/transport"
)

// program is a shell script that runs as a rule.
func program(t *testing.T, script string) *hook.Program {
	t.Helper()
	needs.Unix(t, "only serve has hooks, and it does not run on Windows")
	path := filepath.Join(t.TempDir(), "rule")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	p, err := hook.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func write(text string) *transport.Exchange {
	return &transport.Exchange{Board: "default", Actor: &boardpb.Actor{Principal: "w1"}, Operation: "set", Texts: []transport.Text{{At: "value", Text: text}}}
}

const words = `case "$line" in *hunter2*) echo '{"reject":"no passwords"}' ;; *) echo '{}' ;; esac
`

func TestAProgramAnswersForAsLongAsItRunsAndIsStartedAnew(t *testing.T) {
	for name, script := range map[string]string{
		"one that stays":          "while read -r line; do\n" + words + "done\n",
		"one that answers once":   "read -r line\n" + words,
		"one that starts another": "cat | while read -r line; do\n" + words + "done\n",
	} {
		p := program(t, script)
		long := strings.Repeat("more than a pipe holds ", 4000)
		if got, err := p.BeforeWrite(t.Context(), write(long+"hunter2")); err != nil || got == "" {
			t.Errorf("%s: a long text: %q, %v", name, got, err)
		}
		var asked sync.WaitGroup
		for range 20 {
			asked.Go(func() {
				for _, c := range []struct{ text, want string }{{"a <b> & c", ""}, {"it is hunter2", "no passwords"}} {
					if got, err := p.BeforeWrite(t.Context(), write(c.text)); err != nil || got != c.want {
						t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
					}
				}
			})
		}
		asked.Wait()
	}
}

func TestWhatIsNoAnswerIsAnError(t *testing.T) {
	for script, want := range map[string]string{
		"exit 3":                          "ended without an answer",
		"read -r line; echo fine":         "is no answer",
		`read -r line; echo '{"deny":1}'`: "is no answer",
		`read -r line; printf '{}\n{}\n'`: "more than one line",
		"read -r line; echo null":         "exactly one object",
		`read -r line; echo '{} {}'`:      "exactly one object",
		`read -r line; echo '{"id":9}'`:   "does not answer the question with id 1",
		"exec 0<&-; exec sleep 60":        "", // whichever way it does not listen
		"read -r line; yes | tr -d '\\n'": "buffer full",
	} {
		limit := time.Minute
		if want == "" { // it may be that nothing ever comes
			limit = 300 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		if _, err := program(t, script).BeforeWrite(ctx, write("x")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", script, err, want)
		}
		cancel()
	}
	if _, err := hook.Open("/nowhere/rule"); err == nil {
		t.Error("a program that is not there was opened")
	}
}

// Else each write would be judged by what was said of the one before.
func TestASecondAnswerIsNotTheAnswerToTheNextQuestion(t *testing.T) {
	said := filepath.Join(t.TempDir(), "said")
	needs.FIFO(t, said)
	p := program(t, `read -r line; echo '{}'; echo '{"reject":"this was for the first"}'; [ -p `+said+` ] && echo >`+said+`; exec sleep 60`)
	for range 4 { // one for each process
		if _, err := p.BeforeWrite(t.Context(), write("x")); err != nil {
			if !strings.Contains(err.Error(), "more than one line") {
				t.Fatal(err)
			}
			continue // both came at once, and it was ended
		}
		if _, err := os.ReadFile(said); err != nil { // once the second line is out
			t.Fatal(err)
		}
	}
	os.Remove(said)
	if got, err := p.BeforeWrite(t.Context(), write("x")); got != "" {
		t.Errorf("the next question: %q, %v", got, err)
	}
}

func TestAProgramThatHangsIsEndedInTimeWithWhatItStarted(t *testing.T) {
	alive := filepath.Join(t.TempDir(), "alive") // open for as long as one of them runs
	needs.FIFO(t, alive)
	p := program(t, "exec 3>"+alive+"; read -r line; sleep 60 & wait")
	open, err := os.Open(alive)
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	began := time.Now()
	if _, err := p.BeforeWrite(ctx, write("x")); err == nil {
		t.Error("it answered")
	}
	if _, err := io.ReadAll(open); err != nil || time.Since(began) > 30*time.Second {
		t.Errorf("it ended after %v: %v", time.Since(began), err)
	}
}

func TestARejectionNeedsNoReason(t *testing.T) {
	for answer, rejects := range map[string]bool{`{"reject":""}`: true, `{"reject":" "}`: true, `{"reject":null}`: false} {
		got, err := program(t, "read -r line; echo '"+answer+"'").BeforeWrite(t.Context(), write("x"))
		if err != nil || strings.Contains(got, "without giving a reason") != rejects {
			t.Errorf("%s: %q, %v", answer, got, err)
		}
	}
}

// The second line comes after the next question was sent, and would let a password through.
func TestALateLineAcceptsNoOtherWrite(t *testing.T) {
	scripts := map[string]string{"with ids": `read -r line; echo "{\"reject\":\"no\",\"id\":${line##*:}"; read -r line; echo '{}'`}
	if runtime.GOOS == "linux" {
		scripts["without ids"] = `while read -r line; do echo '{"reject":"no"}'; sleep 0.3; echo '{}'; sleep 0.1; done`
	}
	for name, script := range scripts {
		p := program(t, script)
		for n := range 5 { // the fifth question returns to the first process
			if got, err := p.BeforeWrite(t.Context(), write("hunter2")); got == "" && err == nil {
				t.Errorf("%s: write %d was accepted", name, n)
			}
		}
	}
}
