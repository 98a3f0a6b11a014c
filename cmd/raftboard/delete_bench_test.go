package main

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// BenchmarkDeletePattern times the two fastest commands that write many keys, and a delete of the same keys.
// The goal is that deleting takes at most twice as long as writing.
func BenchmarkDeletePattern(b *testing.B) {
	s := startSteering(b, 1)
	rows := []byte("id,text\n")
	for i := range queueBacklog {
		rows = fmt.Appendf(rows, "%d,%s\n", i, strings.Repeat("x", 232))
	}
	seconds := func(board, want, line string) float64 {
		cmd := exec.Command("raftboard", append(strings.Fields(line), "-b", board, "--as=scale", "--endpoints="+strings.Join(s.Endpoints(0), ","))...)
		cmd.Stdin = bytes.NewReader(rows)
		began := time.Now()
		if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, fmt.Appendf(nil, want, queueBacklog)) {
			b.Fatalf("%v: %s", err, out)
		}
		return time.Since(began).Seconds()
	}
	for _, load := range []struct{ name, line, answer, pattern string }{
		{"post", "post --key=claims/{id}", "posted %d items", "claims/*"},
		{"append", "append findings/{id}", "appended %d rows", "findings/*"},
	} {
		board := load.name
		s.roomyBoard(board)
		writing := seconds(board, load.answer, load.line+" --from=- --format=csv")
		deleting := seconds(board, "deleted %d keys\n", "delete --yes "+load.pattern)
		b.ReportMetric(writing, load.name+"-s")
		b.ReportMetric(deleting, "delete-after-"+load.name+"-s")
		b.ReportMetric(deleting/writing, "time-x-"+load.name)
		_, err := s.Client.DeleteBoard(b.Context(), board)
		s.check(err)
	}
}
