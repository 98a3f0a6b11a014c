package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	"raftboard/cmd/raftboard/bench"
)

var (
	restartItems  = flag.Int("restart-items", 20_000, "finished items of 8 KB with results of 4 KB in BenchmarkRestart")
	restartRounds = flag.Int("restart-rounds", 5, "how often it starts each binary")
	restartInLog  = flag.Int("restart-log-percent", 0, "how many of those items follow the snapshot that it asks for; a node may take another")
)

// BenchmarkVersion measures what every command costs before it does anything.
func BenchmarkVersion(b *testing.B) {
	binaries := bothBinaries(b)
	compareCPU(b, 101, func(side int) time.Duration {
		cmd := exec.CommandContext(b.Context(), binaries[side], "version")
		cmd.Env = []string{} // without the caller's GOGC
		stopOn(b, cmd.Run())
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	})
}

// BenchmarkRestart gives one node of each binary the same jobs, and measures its CPU time from a start until it is ready.
func BenchmarkRestart(b *testing.B) {
	var clusters [2]*localcluster.Cluster
	for side, binary := range bothBinaries(b) {
		clusters[side] = killedNodeWithJobs(b, binary)
	}
	compareCPU(b, *restartRounds, func(side int) time.Duration {
		c, n := clusters[side], clusters[side].Nodes[0]
		stopOn(b, c.Restart(n))
		defer n.Kill()
		awaitReady(b, c, n)
		cpu, err := bench.CPUTime(n.PID())
		stopOn(b, err)
		b.ReportMetric(residentPeakMiB(b, n.PID()), [2]string{"peak-MiB", "earlier-peak-MiB"}[side])
		return cpu
	})
}

func killedNodeWithJobs(b *testing.B, binary string) *localcluster.Cluster {
	ctx, dir := b.Context(), benchDir(b)
	c, err := localcluster.Start(ctx, localcluster.Options{Binary: binary, Dir: dir, Nodes: 1, As: principal,
		Flags: []string{"--snapshot-interval=24h"}, Say: func(string, string) {}})
	b.Cleanup(c.Close)
	stopOn(b, err)
	stopOn(b, c.AwaitLevel(ctx))
	command := func(input string, args ...string) {
		cmd := exec.CommandContext(ctx, binary, append(args, "--as="+principal, "--endpoints="+c.Nodes[0].GRPC)...)
		cmd.Stdin, cmd.Env = strings.NewReader(input), []string{"RAFTBOARD_PROFILE=none"}
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
	}
	finish := func(from, to int) {
		const atOnce = 2000
		for ; from < to; from += atOnce {
			var rows strings.Builder
			for id := from; id < min(to, from+atOnce); id++ {
				fmt.Fprintf(&rows, "{\"id\":%d,\"text\":%s}\n", id, quotedWords(8000))
			}
			command(rows.String(), "post", "--from=-", "--key=claims/{id}")
			stopOn(b, c.Client.Board("default").Work(ctx, client.WorkOptions{Pattern: "claims/*", Concurrency: 32, UntilEmpty: true},
				func(context.Context, *client.Lease) (client.Done, error) {
					return client.Done{Result: quotedWords(4000)}, nil
				}))
		}
	}
	inSnapshot, saved := *restartItems*(100-*restartInLog)/100, filepath.Join(dir, "saved.snap")
	finish(0, inSnapshot)
	command("", "snapshot", "save", saved) // the node keeps one too
	stopOn(b, os.Remove(saved))
	finish(inSnapshot, *restartItems)
	c.Nodes[0].Kill()
	return c
}

// quotedWords is a new JSON string each time, because a node stores equal values once.
func quotedWords(length int) []byte {
	const letters = "eeettaaooiinnsshrdlcumwfgy      "
	text := make([]byte, length)
	for i := range text {
		text[i] = letters[rand.N(len(letters))]
	}
	text[0], text[length-1] = '"', '"'
	return text
}

func residentPeakMiB(b *testing.B, pid int) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	stopOn(b, err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	_, err = fmt.Sscan(peak, &kib)
	stopOn(b, err)
	return kib / 1024
}
