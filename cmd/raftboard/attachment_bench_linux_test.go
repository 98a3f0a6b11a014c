package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"raftboard/client"
)

var (
	attachmentMB     = flag.Int64("attachment-mb", 2000, "the size of the file in BenchmarkAttachments")
	attachmentRounds = flag.Int("attachment-rounds", 3, "the files that BenchmarkAttachments moves, all of which stay in the store")
	attachmentDir    = flag.String("attachment-dir", "", "where BenchmarkAttachments keeps its files and its directory store, if not on the disk of the nodes")
)

// BenchmarkAttachments moves a file to a store and back, in turn with rclone, which does not sync what it writes to a directory.
// The part s3 runs under tools/s3.sh. A store in memory, with -attachment-dir /dev/shm and S3_DIR=/dev/shm, stands in for one on another machine.
func BenchmarkAttachments(b *testing.B) {
	b.Run("directory", func(b *testing.B) {
		dir := dirForFiles(b)
		compareWithRclone(b, dir, dir)
	})
	b.Run("s3", func(b *testing.B) {
		bucket, found := strings.CutPrefix(os.Getenv("TEST_S3"), "s3://")
		if !found {
			b.Skip("run this under tools/s3.sh")
		}
		compareWithRclone(b, "s3://"+bucket+"/bench", "s3:"+bucket)
	})
	b.Run("without-files", compareSilentItems)
}

func dirForFiles(b *testing.B) string {
	dir, err := os.MkdirTemp(*attachmentDir, "attachments")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// transferSample is what one program has needed in one direction.
type transferSample struct {
	seconds, writeMs          []float64
	roundP99Ms, slowestSyncMs []float64
	own, nodes                time.Duration
	peakKiB                   int64 // Linux starts it at the size of the parent, so it is only an upper bound of the growth
}

// compareWithRclone has the command line and rclone take turns with the same files and the same store.
func compareWithRclone(b *testing.B, store, remote string) {
	binary := b.TempDir() + "/raftboard" // the test program is larger, and may collect its garbage differently
	if out, err := exec.CommandContext(b.Context(), "go", "build", "-o", binary, ".").CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	c, dir := startJobCluster(b, binary, "--attachments="+store), dirForFiles(b)
	c.check(c.AwaitLevel(b.Context()))
	var before []int64
	for _, node := range c.Nodes {
		before = append(before, c.peakKiB(node.PID()))
	}
	rclone := func(args ...string) *exec.Cmd { return exec.CommandContext(b.Context(), "rclone", args...) }
	var samples [2][2]transferSample // up and down, each for raftboard and rclone
	for round := range *attachmentRounds {
		file, err := os.Create(dir + "/file")
		c.check(err)
		_, err = io.CopyN(file, rand.NewChaCha8([32]byte{byte(round)}), *attachmentMB*1e6) // equal content would be stored once
		c.check(err)
		c.check(file.Close())
		key, copied := fmt.Sprint("findings/", round), remote+"/rclone/file"
		fetched := dir + "/out/" + key + "/file"
		commands := [2][2]*exec.Cmd{
			{c.command("append", key, "1", "--attach", file.Name()), rclone("copyto", file.Name(), copied)},
			{c.command("get", key, "--download", dir+"/out"), rclone("copyto", copied, fetched)},
		}
		for _, who := range []int{round % 2, 1 - round%2} {
			c.timeTransfer(commands[0][who], &samples[0][who])
			c.timeTransfer(commands[1][who], &samples[1][who])
			c.check(exec.Command("cmp", file.Name(), fetched).Run())
			c.check(os.Remove(fetched))
		}
		c.check(rclone("deletefile", copied).Run())
	}
	for i, way := range []string{"up", "down"} {
		for who, s := range samples[i] {
			b.Logf("%s, %s: %.2f s, with %v of its own CPU and %v of the nodes'; %d small writes had a p99 of %.1f ms", way,
				[]string{"raftboard", "rclone"}[who], s.seconds, s.own.Round(time.Millisecond), s.nodes, len(s.writeMs), quantile(s.writeMs, 0.99))
			b.Logf("  by round, the p99 was %.0f ms, and the slowest bare sync of the disk %.0f ms", s.roundP99Ms, s.slowestSyncMs)
		}
		ours, median := samples[i][0], quantile(samples[i][0].seconds, 0.5)
		b.ReportMetric(float64(*attachmentMB)/median, way+"-MB/s")
		b.ReportMetric(quantile(samples[i][1].seconds, 0.5)/median, way+"-x-rclone")
		b.ReportMetric(quantile(ours.writeMs, 0.99), way+"-write-p99-ms")
		b.ReportMetric(float64(ours.peakKiB)*1024/1e6, way+"-client-peak-MB")
	}
	var growth int64
	for i, node := range c.Nodes {
		growth = max(growth, c.peakKiB(node.PID())-before[i])
		b.Logf("the peak of node %d rose from %d to %d KiB", i+1, before[i], c.peakKiB(node.PID()))
	}
	b.ReportMetric(float64(growth)*1024/1e6, "node-growth-MB")
}

func quantile(of []float64, q float64) float64 {
	return slices.Sorted(slices.Values(of))[int(q*float64(len(of)))]
}

// slowestSync tells a stall of the nodes' disk from a stall of the nodes.
func (c jobCluster) slowestSync(file *os.File, ended <-chan struct{}) (slowest time.Duration) {
	for tick := time.Tick(50 * time.Millisecond); ; {
		began := time.Now()
		_, err := file.WriteAt([]byte{1}, 0)
		if err := errors.Join(err, file.Sync()); err != nil {
			c.b.Error(err)
		}
		slowest = max(slowest, time.Since(began))
		select {
		case <-tick:
		case <-ended:
			return slowest
		}
	}
}

// timeTransfer runs a command beside 100 small writes a second. None waits for another, so a stall counts for each that meets it.
func (c jobCluster) timeTransfer(cmd *exec.Cmd, s *transferSample) {
	syscall.Sync() // rclone leaves its bytes in the page cache
	var writes sync.WaitGroup
	var mu sync.Mutex
	write := func() {
		began := time.Now()
		if _, err := c.Client.Board("default").Set(c.b.Context(), "results/scale/small", []byte("1"), client.SetOptions{Overwrite: true}); err != nil {
			c.b.Error(err)
		}
		mu.Lock()
		defer mu.Unlock()
		s.writeMs = append(s.writeMs, time.Since(began).Seconds()*1000)
	}
	cpuBefore, _, _ := c.used()
	probe, err := os.Create(c.b.TempDir() + "/probe")
	c.check(err)
	began, ended, earlier := time.Now(), make(chan struct{}), len(s.writeMs)
	writes.Go(func() { s.slowestSyncMs = append(s.slowestSyncMs, c.slowestSync(probe, ended).Seconds()*1000) })
	writes.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); ; {
			writes.Go(write)
			select {
			case <-tick:
			case <-ended:
				return
			}
		}
	})
	out, err := cmd.CombinedOutput()
	s.seconds = append(s.seconds, time.Since(began).Seconds())
	close(ended)
	if writes.Wait(); err != nil {
		c.b.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	c.check(probe.Close())
	s.roundP99Ms = append(s.roundP99Ms, quantile(s.writeMs[earlier:], 0.99))
	cpu, _, _ := c.used()
	s.nodes, s.own = s.nodes+cpu-cpuBefore, s.own+cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
	s.peakKiB = max(s.peakKiB, int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss))
}
