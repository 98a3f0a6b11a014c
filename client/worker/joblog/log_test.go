package joblog

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
)

// unlinked is a reporter that never sends.
func unlinked() *Reporter {
	list := FindSecrets(nil, "SECRET-ONE", "ONE-AND-MORE", "ABABABAB")
	return NewReporter(Link{Start: func(func(context.Context)) {}, Secrets: func() Secrets { return list }})
}

// maskSoFar takes the lock, as a report does, because the timer of a progress bar may write meanwhile.
func maskSoFar(l *Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mask(l.r.link.Secrets(), true)
}

func textOf(pieces []*boardpb.Output) (text string) {
	for _, piece := range pieces {
		text += string(piece.Data)
	}
	return text
}

func TestMaskingDoesNotDependOnHowTheOutputIsSplit(t *testing.T) {
	r, random := unlinked(), rand.New(rand.NewPCG(1, 2))
	words, list := []string{"SECRET-", "ONE", "-AND-MORE", "ABAB", "AB", " "}, r.link.Secrets()
	for round := range 100 {
		l, printed := r.Open(nil, "k", 1), map[bool]string{}
		for range 600 {
			stdout, word := random.IntN(2) == 0, words[random.IntN(len(words))]
			printed[stdout] += word
			if l.Print(stdout, []byte(word)); random.IntN(2+round*round) == 0 {
				maskSoFar(l)
			}
		}
		report, _ := l.Ride(false)
		for stdout, text := range printed {
			if got := textOf(attemptinfo.LogStream(report.Output, stdout)); got != list.Mask(text) {
				t.Fatalf("%q became %q", text, got)
			}
		}
	}
}

func TestTheCutOfALongOutputShowsNoPartOfASecret(t *testing.T) {
	for inside := range len("SECRET-ONE") {
		l, rest := unlinked().Open(nil, "k", 1), strings.Repeat(".", boardpb.LogTailBytes-inside)
		l.Print(false, []byte(rest+"SECRET-ONE"+rest))
		if report, _ := l.Ride(false); textOf(report.Output) != rest {
			t.Errorf("the log begins with %.20q", textOf(report.Output))
		}
	}
}

func TestTheCauseHasTheLastLineToItself(t *testing.T) {
	for _, text := range []string{"waiting\n", "waiting", "waiting for DNS"} { // the S could begin a secret
		for _, stdout := range []bool{false, true} {
			l := unlinked().Open(nil, "k", 1)
			l.Print(stdout, []byte(text))
			maskSoFar(l)
			l.Explain("cancelled")
			if report, _ := l.Ride(false); textOf(report.Output) != strings.TrimSpace(text)+"\nraftboard: k: cancelled\n" {
				t.Errorf("after %q the log is %q", text, textOf(report.Output))
			}
		}
	}
}

func TestEndlessOutputAllocatesNothing(t *testing.T) {
	for _, size := range []int{20, 32 << 10, 1 << 20} {
		l, data := unlinked().Open(nil, "k", 1), make([]byte, size)
		if allocs := testing.AllocsPerRun(5, func() {
			for i := range 2 << 20 / size {
				l.Print(i%2 == 0, data)
			}
		}); allocs > 0 || cap(l.stderr.raw) > 3*boardpb.LogTailBytes {
			t.Errorf("writes of %d bytes made %v allocations and a buffer of %d bytes", size, allocs, cap(l.stderr.raw))
		}
	}
}

func TestEndedAttemptsThatWaitAreBoundedAndKeepTheirLastWords(t *testing.T) {
	r := unlinked()
	for i := range maxEnded + 100 {
		l := r.Open(nil, fmt.Sprint(i), 1)
		l.Print(false, append(make([]byte, 2<<10), "last words"...))
		l.End()
	}
	r.due(nil)
	kept := 0
	for _, l := range r.Waiting(nil) {
		if kept += sizeOf(l.tail) + cap(l.stderr.raw); !strings.HasSuffix(textOf(l.tail), "last words") {
			t.Fatalf("%s has lost its last words", l.key)
		}
	}
	if len(r.waiting) != maxEnded || kept > maxEndedBytes+maxEnded*lastWords {
		t.Errorf("%d logs keep %d bytes", len(r.waiting), kept)
	}
}

func TestCountsAreSentAgainIfAnOlderReportMayHaveOvertakenThem(t *testing.T) {
	l := unlinked().Open(nil, "k", 1)
	l.Progress("", map[string]float64{"tokens": 1})
	slow := l.pack(leastShare, false, l.changes)
	l.Progress("", map[string]float64{"tokens": 2})
	_, answered := l.Ride(true)
	answered(true, true)
	l.returned(slow, true)
	if counts := l.pack(leastShare, false, l.changes).report.GetCounts(); !l.r.waiting[l] || len(counts) != 1 || counts[0].Value != 2 {
		t.Errorf("the next report has %v", counts)
	}
}

func BenchmarkPrint(b *testing.B) {
	for _, size := range []int{80, 32 << 10} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			l, data := unlinked().Open(nil, "k", 1), bytes.Repeat([]byte("x"), size)
			b.SetBytes(int64(size))
			for b.Loop() {
				l.Print(false, data)
			}
		})
	}
}

func TestAColoredSecretIsMaskedWhereverItIsSplit(t *testing.T) {
	endless := "S" + strings.Repeat("\x1b[m", 3000)
	for text, want := range map[string]string{"\x1b[1m<SE\x1b[01;31m\x1b[KCR\x1b(B\x1b[m\x1b[KET-ONE\x1b[m>": "\x1b[1m<***\x1b[m>", endless: endless} {
		l := unlinked().Open(nil, "k", 1)
		for part := range slices.Chunk([]byte(text), 1+len(text)/100) {
			l.Print(false, part)
			maskSoFar(l)
		}
		if report, _ := l.Ride(false); textOf(report.Output) != want {
			t.Errorf("%.80q became %.80q", text, textOf(report.Output))
		}
	}
}
