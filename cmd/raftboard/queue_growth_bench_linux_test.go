package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	"raftboard/cmd/raftboard/bench"
	"raftboard/internal/platform"
)

var growthRows = flag.Int("growth-rows", 1_000_000, "rows of the larger job of BenchmarkGrowth")

// jobCost is what the node, the post and the workers used together, and the peak memory of the first two.
type jobCost struct {
	cpu              time.Duration
	nodeKiB, postKiB int64
}

// BenchmarkGrowth posts and finishes rows of 1 KB on one node with default settings, and compares the
// cost with that of a tenth of the rows.
func BenchmarkGrowth(b *testing.B) {
	small, large := costOfJob(b, *growthRows/10), costOfJob(b, *growthRows)
	b.ReportMetric(large.cpu.Seconds()/small.cpu.Seconds(), "x-cpu")
	b.ReportMetric(float64(large.nodeKiB)/float64(small.nodeKiB), "x-node-memory")
	b.ReportMetric(float64(large.postKiB)/float64(small.postKiB), "x-post-memory")
}

// BenchmarkPostFrom posts a file of 1 GB to one node, and reports the peak memory of the command.
func BenchmarkPostFrom(b *testing.B) {
	s := &scale{b: b}
	defer func() { s.Close() }()
	cpu, peakKiB := postRows(s, *growthRows)
	b.ReportMetric(cpu.Seconds(), "cpu-s")
	b.ReportMetric(float64(peakKiB>>10), "peak-MiB")
}

// postRows starts a node, which the caller closes, and posts a file with rows of 1 KB.
func postRows(s *scale, rows int) (cpu time.Duration, peakKiB int64) {
	b, dir := s.b, s.b.TempDir()
	binary, err := os.Executable()
	s.check(err)
	s.Cluster, err = localcluster.Start(b.Context(), localcluster.Options{Binary: binary, Dir: dir, Nodes: 1, As: "scale",
		Flags: []string{"--log-level=warn"}, Say: func(string, string) {}})
	s.check(err)

	file, err := os.Create(filepath.Join(dir, "rows.jsonl"))
	s.check(err)
	w, text := bufio.NewWriter(file), strings.Repeat("x", 1000)
	for i := range rows {
		_, _ = fmt.Fprintf(w, "{\"id\":%d,\"text\":%q}\n", i, text) // Flush reports a failure
	}
	s.check(w.Flush())
	s.check(file.Close())
	post := exec.Command("raftboard", "post", "--from="+file.Name(), "--key=claims/{id}", "--as=scale", "--endpoints="+s.Endpoints(0)[0])
	if out, err := post.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	return post.ProcessState.UserTime() + post.ProcessState.SystemTime(), int64(post.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
}

func costOfJob(b *testing.B, rows int) (cost jobCost) {
	s := &scale{b: b}
	defer func() { s.Close() }()
	posting, postKiB := postRows(s, rows)
	cost.postKiB = postKiB

	board, before := s.Client.Board("default"), platform.CPUTime()
	s.check(board.Work(b.Context(), client.WorkOptions{Pattern: "claims/*", Concurrency: 256, UntilEmpty: true},
		func(context.Context, *client.Lease) (client.Done, error) {
			return client.Done{Result: []byte(`{"score":1}`)}, nil
		}))
	working := platform.CPUTime() - before
	queue, _, err := board.Queue(b.Context(), "claims/*", client.ReadOptions{})
	s.check(err)
	if done := queue.Counts.Done; done != uint64(rows) {
		b.Fatalf("%d of %d items are done", done, rows)
	}

	serving, err := bench.CPUTime(s.Nodes[0].PID())
	s.check(err)
	cost.nodeKiB = s.peakKiB(s.Nodes[0].PID())
	cost.cpu = serving + posting + working
	b.Logf("%d rows: the node took %.1f s and %d MiB, the post %.1f s and %d MiB, the workers %.1f s",
		rows, serving.Seconds(), cost.nodeKiB>>10, posting.Seconds(), cost.postKiB>>10, working.Seconds())
	return cost
}

func (s *scale) peakKiB(pid int) (kib int64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	s.check(err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(peak, &kib)
	s.check(err)
	return kib
}
