package main

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"raftboard/client/localcluster"
	"raftboard/cmd/raftboard/bench"
)

var (
	currentFlag = flag.String("binary", "", "the absolute path of the raftboard that the benchmarks measure (default: built from this source)")
	earlierFlag = flag.String("earlier-binary", "", "the absolute path of a release that takes turns with it")
	keptDirFlag = flag.String("keep-in", "", "a directory in which the benchmarks leave their data and logs")
)

func stopOn(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func currentBinary(b *testing.B) string {
	if *currentFlag != "" {
		return *currentFlag
	}
	binary := filepath.Join(b.TempDir(), "raftboard")
	_, err := goTool(b.Context(), "build", "-C", "../..", "-o", binary, "./cmd/raftboard")
	stopOn(b, err)
	return binary
}

// bothBinaries returns this tree's binary and the release's.
func bothBinaries(b *testing.B) [2]string {
	if *earlierFlag == "" {
		b.Fatal(`name a release, as in -earlier-binary "$(RELEASE=0.5.0 tools/compat.sh binary)"`)
	}
	return [2]string{currentBinary(b), *earlierFlag}
}

// benchDir is on a disk, because a node keeps no file of values in a directory in memory.
func benchDir(b *testing.B) (dir string) {
	parent, err := *keptDirFlag, error(nil)
	if parent == "" {
		parent, err = bench.RealDisk()
		stopOn(b, err)
		b.Cleanup(func() { stopOn(b, os.RemoveAll(dir)) })
	}
	dir, err = os.MkdirTemp(parent, "raftboard-peerbench-")
	stopOn(b, err)
	return dir
}

func awaitReady(b *testing.B, c *localcluster.Cluster, n *localcluster.Node) {
	stopOn(b, c.Await(b.Context(), time.Hour, n.Name+" did not come back", func() bool {
		_, err := probe(b.Context(), n.Admin, "/readyz")
		return err == nil
	}))
}

func middleOf(figures []float64) float64 {
	return slices.Sorted(slices.Values(figures))[len(figures)/2]
}

// compareCPU lets the two binaries take turns, and reports their CPU times and the ratio of those.
func compareCPU(b *testing.B, rounds int, turn func(side int) time.Duration) {
	var current, released, ratios []float64
	for round := range rounds {
		var ms [2]float64
		for _, side := range []int{round % 2, 1 - round%2} {
			ms[side] = turn(side).Seconds() * 1000
		}
		current, released, ratios = append(current, ms[0]), append(released, ms[1]), append(ratios, ms[0]/ms[1])
	}
	b.ReportMetric(middleOf(current), "cpu-ms")
	b.ReportMetric(middleOf(released), "earlier-cpu-ms")
	b.ReportMetric(middleOf(ratios), "x-earlier")
	b.Logf("the ratios range from %.2f to %.2f", slices.Min(ratios), slices.Max(ratios))
}
