package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
)

// BenchmarkWritesBesideBackups reports the latency of small writes to a node with 100,000 items of 3 KB, for 30 s each:
// without backups, and with one every 10 s.
func BenchmarkWritesBesideBackups(b *testing.B) {
	b.Run("without", func(b *testing.B) { writeBesideBackups(b, 0) })
	b.Run("with", func(b *testing.B) { writeBesideBackups(b, 10*time.Second) })
}

func writeBesideBackups(b *testing.B, every time.Duration) {
	s, dir := &scale{b: b}, b.TempDir()
	binary, err := os.Executable()
	s.check(err)
	flags := []string{"--log-level=warn"}
	if every > 0 {
		flags = append(flags, "--backup-every="+every.String(), "--backup-keep=100", "--backup-dir="+dir)
	}
	s.Cluster, err = localcluster.Start(b.Context(), localcluster.Options{Binary: binary, Dir: b.TempDir(), Nodes: 1, As: "scale",
		Flags: flags, Say: func(string, string) {}})
	b.Cleanup(s.Close)
	s.check(err)
	s.check(s.AwaitLevel(b.Context()))
	board := s.Client.Board("default")
	_, err = board.PostFunc(b.Context(), 100_000, func(i int) (*boardpb.Item, error) {
		return &boardpb.Item{Key: fmt.Sprint("claims/", i), Value: fmt.Appendf(nil, `"%03000d"`, i)}, nil
	}, client.PostAllOptions{})
	s.check(err)

	backups := func() []string {
		files, err := filepath.Glob(dir + "/*.snap")
		s.check(err)
		return files
	}
	before := len(backups())
	took := latenciesDuring(func() { <-time.After(30 * time.Second) }, func() {
		if _, err := board.Set(b.Context(), "results/scale/x", []byte("1"), client.SetOptions{Overwrite: true}); err != nil {
			b.Error(err)
		}
	})
	b.ReportMetric(took[len(took)/2].Seconds()*1000, "p50-ms")
	b.ReportMetric(took[len(took)*99/100].Seconds()*1000, "p99-ms")
	b.ReportMetric(took[len(took)-1].Seconds()*1000, "max-ms")
	if every == 0 {
		return
	}
	files := backups()
	if len(files) == before {
		b.Fatal("the node took no backup during the writes")
	}
	newest, err := os.Stat(files[len(files)-1])
	s.check(err)
	b.ReportMetric(float64(len(files)-before), "backups")
	b.ReportMetric(float64(newest.Size())/(1<<20), "backup-MiB")
}
