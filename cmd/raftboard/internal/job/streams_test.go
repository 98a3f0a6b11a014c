package job

import (
	"bytes"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"raftboard/internal/testing/needs"
)

func TestAnItemArrivesAsTextOrAsOneLineOfJSON(t *testing.T) {
	for value, want := range map[string]string{
		`"a \"b\" \u00e9"`: "a \"b\" é\n", ` "007"`: "007\n", `"a\nb\n"`: "a\nb\n", `""`: "\n", "null": "null\n", "": "",
		"{\n  \"n\": 1.50, \"s\": \"<a>\"\n}": `{"n":1.50,"s":"<a>"}` + "\n",
	} {
		if got := string(inputOf([]byte(value))); got != want {
			t.Errorf("%q arrives as %q, want %q", value, got, want)
		}
	}
}

func TestTheReasonIsTheEndOfStderrAndSafeToShow(t *testing.T) {
	var logged strings.Builder
	e := newStream(func(line []byte) {
		if len(line) > longestLine+utf8.UTFMax {
			t.Errorf("a line has %d bytes", len(line))
		}
		logged.Write(bytes.TrimSuffix(line, []byte("\n")))
	}, nil)
	long := strings.Repeat("€", 10*longestLine)
	if _, err := e.Write([]byte(long + "\r\n\x1b[31merror\x1b[0m: \a\x00\xff\x1b[2 q\x1b[1")); err != nil {
		t.Fatal(err)
	}
	e.lines.flush()
	exit := &ExitError{}
	addLastWords(exit, tail{}, e.end, Log{})
	const last = `error: \u0007\u0000\xff\u001b[1`
	if logged.String() != long+last {
		t.Error("the log lost or changed text")
	}
	if len(exit.Output) > reasonBytes || !utf8.ValidString(exit.Output) || !strings.HasPrefix(exit.Output, "…€") || !strings.HasSuffix(exit.Output, "€ | "+last) {
		t.Errorf("the reason is %q", exit.Output)
	}
}

func TestEndlessOutputTakesNoMoreMemory(t *testing.T) {
	for _, text := range []string{"\x00", "y\n", "no newline\t", "\x1b[32mok\x1b[0m\n"} {
		s, piece := newStream(func([]byte) {}, nil), bytes.Repeat([]byte(text), 32<<10/len(text))
		if n := testing.AllocsPerRun(1, func() {
			for range 100 {
				_, _ = s.Write(piece)
			}
		}); n > 10 { // other goroutines count too
			t.Errorf("100 more pieces of %q take %v allocations", text, n)
		}
	}
}

func TestNeitherStreamCrowdsTheOtherOutOfAReason(t *testing.T) {
	var stdout, stderr tail
	for range 100 {
		_, _ = stdout.Write(bytes.Repeat([]byte("step\n"), 1000))
		_, _ = stderr.Write(bytes.Repeat([]byte("warning\n"), 10_000))
	}
	exit := &ExitError{}
	addLastWords(exit, tail{end: append(stdout.end, "FATAL"...)}, stderr, Log{})
	if len(exit.Output) > reasonBytes || !strings.Contains(exit.Output, "warning | stdout: …") || !strings.HasSuffix(exit.Output, "step | FATAL") {
		t.Errorf("the reason is %q", exit.Output)
	}
	if held := max(len(stdout.end), len(stderr.end)); held > 3*tailBytes {
		t.Errorf("a tail holds %d bytes", held)
	}
}

func TestOutputThatIsStillInThePipeAtTheDeadlineIsKept(t *testing.T) {
	needs.Unix(t, "a pipe of Windows has no deadline, and is read to its end")
	var got bytes.Buffer
	p, err := pipeTo(&got)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	past := time.Unix(1, 0)
	if err := p.Rest().SetReadDeadline(past); err != nil {
		t.Fatal(err)
	}
	p.copyRest()
	if _, err := p.W.WriteString("the end"); err != nil {
		t.Fatal(err)
	}
	_ = p.W.Close()
	if keptOpen := p.finish(past, nil); keptOpen || got.String() != "the end" {
		t.Errorf("read %q, kept open: %v", got.String(), keptOpen)
	}
}

func BenchmarkShownOutput(b *testing.B) {
	for name, text := range map[string]string{"NULs": "\x00", "text": strings.Repeat("word ", 15) + "\n", "colors": "\x1b[32mINFO\x1b[0m " + strings.Repeat("word ", 12) + "\n"} {
		b.Run(name, func(b *testing.B) {
			s, piece := newStream(func([]byte) {}, nil), bytes.Repeat([]byte(text), 32<<10/len(text))
			b.SetBytes(int64(len(piece)))
			for b.Loop() {
				_, _ = s.Write(piece)
			}
		})
	}
}
