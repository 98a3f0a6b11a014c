package main

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	"raftboard/cmd/raftboard/bench"
	wirepb "raftboard/transport/pb"
)

var logsBinaries = flag.String("logs-binaries", "", "OLD,NEW: the programs that BenchmarkLogs/silent and BenchmarkAttachments/without-files compare")

// jobCluster is three nodes and the command line, all from one binary.
type jobCluster struct {
	*scale
	binary string
}

func startJobCluster(b *testing.B, binary string, flags ...string) jobCluster {
	c := jobCluster{&scale{b: b}, binary}
	var err error
	c.Cluster, err = localcluster.Start(b.Context(), localcluster.Options{Binary: binary, Dir: b.TempDir(), Nodes: 3, As: "scale",
		Flags: append(flags, "--log-level=warn"), Say: func(string, string) {}})
	b.Cleanup(c.Close)
	c.check(err)
	return c
}

func (c jobCluster) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(c.b.Context(), c.binary, args...)
	cmd.Env = append(os.Environ(), "RAFTBOARD_AS=scale", "RAFTBOARD_ENDPOINTS="+strings.Join(c.Endpoints(0), ","))
	return cmd
}

// worker posts items, and returns the command that works them off.
func (c jobCluster) worker(run string, items int, args ...string) *exec.Cmd {
	post := c.command("post", "--from=-", "--format=lines", "--key=claims/"+run+"-{@row}")
	post.Stdin = strings.NewReader(strings.Repeat("x\n", items))
	c.check(post.Run())
	return c.command(append([]string{"work", "claims/*", "--until-empty", "--max-attempts=1"}, args...)...)
}

// used is the CPU time of all nodes, the peak memory of the largest, and the entries of the log.
func (c jobCluster) used() (cpu time.Duration, peakKiB int64, entries uint64) {
	for _, node := range c.Nodes {
		spent, err := bench.CPUTime(node.PID())
		c.check(err)
		cpu, peakKiB = cpu+spent, max(peakKiB, c.peakKiB(node.PID()))
	}
	for _, node := range c.Status(c.b.Context()).GetNodes() {
		entries = max(entries, node.Applied)
	}
	return cpu, peakKiB, entries
}

// BenchmarkLogs shows how soon a line reaches logs -f, and what logs cost a job that prints very much or nothing.
func BenchmarkLogs(b *testing.B) {
	binary, err := exec.LookPath("raftboard")
	if err != nil {
		b.Fatal(err)
	}
	b.Run("follow", func(b *testing.B) { followOneOfManyJobs(startJobCluster(b, binary)) })
	b.Run("flood", func(b *testing.B) { floodTheLog(startJobCluster(b, binary)) })
	b.Run("silent", compareSilentItems)
}

// followOneOfManyJobs has 200 jobs print the time five times a second, for 20 s.
func followOneOfManyJobs(c jobCluster) {
	worker := c.worker("a", 200, "-j=200", "--", "bash", "-c",
		`exec 3<> <(:); for i in {1..100}; do printf '%s %080d\n' ${EPOCHREALTIME/[.,]} 0 >&2; read -t 0.2 -u 3; done; true`)
	follower := c.command("logs", "claims/a-100", "-f")
	out, err := follower.StdoutPipe()
	c.check(err)
	follower.Stderr = follower.Stdout
	c.check(follower.Start())
	c.check(worker.Start())
	var delays []float64
	for lines := bufio.NewScanner(out); lines.Scan(); {
		stamp, _, _ := strings.Cut(lines.Text(), " ")
		if micros, err := strconv.ParseInt(stamp, 10, 64); err == nil {
			delays = append(delays, time.Since(time.UnixMicro(micros)).Seconds())
		}
	}
	c.check(follower.Wait())
	if c.check(worker.Wait()); len(delays) != 100 {
		c.b.Fatalf("%d of 100 lines arrived", len(delays))
	}
	slices.Sort(delays)
	c.b.ReportMetric(delays[50], "median-s")
	c.b.ReportMetric(delays[99], "slowest-s")
}

// floodTheLog compares a job that writes 1 GB with one that writes a line, and with a worker that sends no logs.
func floodTheLog(c jobCluster) {
	run := func(name string, bytes int, flags ...string) (seconds float64, peakKiB int64) {
		worker := c.worker(name, 1, append(flags, "--ttl=3s", "--", "sh", "-c", fmt.Sprintf("yes %080d | head -c %d >&2", 0, bytes))...)
		began := time.Now()
		c.check(worker.Run()) // a lost lease would park the item
		return time.Since(began).Seconds(), int64(worker.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	}
	_, workerBefore := run("line", 81)
	_, nodeBefore, _ := c.used()
	with, workerAfter := run("with", 1e9)
	_, nodeAfter, _ := c.used()
	without, _ := run("without", 1e9, "--no-logs")
	log, _, err := c.Client.Board("default").Logs(c.b.Context(), &wirepb.LogsQuery{Key: "claims/with-1"}, client.ReadOptions{})
	if c.check(err); log.NextStderr != 1e9 {
		c.b.Fatalf("the log ends at %d", log.NextStderr)
	}
	c.b.ReportMetric(with, "s")
	c.b.ReportMetric(with/without, "x-no-logs")
	c.b.ReportMetric(float64(workerAfter-workerBefore)/1024, "worker-growth-MiB")
	c.b.ReportMetric(float64(nodeAfter-nodeBefore)/1024, "node-growth-MiB")
}

// compareSilentItems runs two versions at once, so that both meet the same noise. The CPU time is that of the nodes, the worker and its commands.
func compareSilentItems(b *testing.B) {
	old, current, found := strings.Cut(*logsBinaries, ",")
	if !found {
		b.Skip("name two programs with -logs-binaries; tools/compat.sh binary prints the released ones")
	}
	clusters := []jobCluster{startJobCluster(b, old), startJobCluster(b, current)}
	for _, load := range []struct {
		name  string
		items int
		args  []string
	}{{"single", 500, []string{"--", "cat"}}, {"batch", 10_000, []string{"--batch=250", "--", "sed", `s/"value":/"result":/`}}} {
		const rounds = 15
		var ratios []float64
		var entries [2]float64
		var ofNodes, ofWorker [2]time.Duration
		for round := range rounds {
			var cpu [2]time.Duration
			var workers [2]*exec.Cmd
			for i, c := range clusters {
				workers[i] = c.worker(fmt.Sprint(load.name, round), load.items, load.args...)
			}
			for _, i := range []int{round % 2, 1 - round%2} {
				spent, _, applied := clusters[i].used()
				cpu[i], entries[i] = -spent, entries[i]-float64(applied)
				clusters[i].check(workers[i].Start())
			}
			for i, c := range clusters {
				c.check(workers[i].Wait())
			}
			for i, c := range clusters {
				spent, _, applied := c.used()
				own := workers[i].ProcessState.UserTime() + workers[i].ProcessState.SystemTime()
				ofNodes[i], ofWorker[i] = ofNodes[i]+cpu[i]+spent, ofWorker[i]+own
				cpu[i], entries[i] = cpu[i]+spent+own, entries[i]+float64(applied)
			}
			ratios = append(ratios, cpu[1].Seconds()/cpu[0].Seconds())
		}
		slices.Sort(ratios)
		b.Logf("%s: the ratios of CPU time are %.2f; the nodes took %v, and the workers %v", load.name, ratios, ofNodes, ofWorker)
		b.ReportMetric(ratios[rounds/2], load.name+"-x-cpu")
		b.ReportMetric(entries[1]/entries[0], load.name+"-x-entries")
	}
}
