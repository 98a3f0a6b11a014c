package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
)

var listingRows = flag.Int("listing-rows", 1_000_000, "rows of the larger listings of BenchmarkListings")

// BenchmarkListings pipes long listings out of one node, and logs the peak memory of each command at two sizes.
// It reports the largest peak, and the most by which a peak grew with ten times the rows.
func BenchmarkListings(b *testing.B) {
	lines := []string{"list claims/", "list claims/ -o json", "list claims/ --sort rev -o name",
		"history facts/log", "history facts/log -o json",
		"results claims/*", "results claims/* -o jsonl", "results claims/* -o csv", "results claims/* --order posted -o json"}
	small, large := peaksOfListings(b, *listingRows/10, lines), peaksOfListings(b, *listingRows, lines)
	var peakKiB int64
	var growth float64
	for i, line := range lines {
		b.Logf("%-40s %3d MiB in %4.1f s, then %3d MiB in %4.1f s", line, small[i].kib>>10, small[i].took.Seconds(), large[i].kib>>10, large[i].took.Seconds())
		peakKiB, growth = max(peakKiB, large[i].kib), max(growth, float64(large[i].kib)/float64(small[i].kib))
	}
	b.ReportMetric(float64(peakKiB>>10), "peak-MiB")
	b.ReportMetric(growth, "x-memory")
}

type listingPeak struct {
	kib  int64
	took time.Duration
}

func peaksOfListings(b *testing.B, rows int, lines []string) (peaks []listingPeak) {
	s := &scale{b: b}
	binary, err := os.Executable()
	s.check(err)
	s.Cluster, err = localcluster.Start(b.Context(), localcluster.Options{Binary: binary, Dir: b.TempDir(), Nodes: 1, As: "scale",
		Flags: []string{"--log-level=warn"}, Say: func(string, string) {}})
	s.check(err)
	defer s.Close()
	board, value := s.Client.Board("default"), []byte(`{"score":1}`)
	items := make([]*boardpb.Item, rows)
	for i := range items {
		items[i] = &boardpb.Item{Key: fmt.Sprint("claims/", i), Value: value}
	}
	_, err = board.PostAll(b.Context(), items, client.PostAllOptions{})
	s.check(err)
	s.check(board.Work(b.Context(), client.WorkOptions{Pattern: "claims/*", Concurrency: 256, UntilEmpty: true},
		func(context.Context, *client.Lease) (client.Done, error) { return client.Done{Result: value}, nil }))
	const perTxn = 50
	for done := 0; done < rows; done += perTxn {
		ops := make([]*boardpb.TxnOp, min(perTxn, rows-done))
		for i := range ops {
			ops[i] = &boardpb.TxnOp{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: "facts/log", Value: value}}}
		}
		_, err := board.Txn(b.Context(), nil, ops)
		s.check(err)
	}
	for _, line := range lines {
		peaks = append(peaks, s.peakOfListing(line, rows))
	}
	return peaks
}

// peakOfListing reads the peak from /proc after each piece of output. The one that wait reports would include this process's
// memory, which Linux counts for a child until it has started its program.
func (s *scale) peakOfListing(line string, rows int) (peak listingPeak) {
	command := exec.Command("raftboard", append(strings.Fields(line), "--as=scale", "--endpoints="+s.Endpoints(0)[0])...)
	command.Stderr = os.Stderr
	out, err := command.StdoutPipe()
	s.check(err)
	began := time.Now()
	s.check(command.Start())
	printed := 0 // lines, or objects in a document
	for piece := make([]byte, 64<<10); err != io.EOF; {
		var n int
		if n, err = io.ReadFull(out, piece); err != nil {
			err = io.EOF
		}
		printed += strings.Count(string(piece[:n]), "\n") + strings.Count(string(piece[:n]), "{")
		// The command may have ended, and then has no status.
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", command.Process.Pid))
		if _, kib, found := strings.Cut(string(status), "VmHWM:"); found {
			_, _ = fmt.Sscan(kib, &peak.kib)
		}
	}
	s.check(command.Wait())
	if printed < rows || peak.kib == 0 {
		s.b.Fatalf("%s printed %d of %d rows, with a peak of %d KiB", line, printed, rows, peak.kib)
	}
	peak.took = time.Since(began)
	return peak
}
