//go:build medium || long

package main

import (
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

// remoteJobs is a worker on the host gpu-2, and a user who looks at it with the command line.
type remoteJobs struct {
	*testing.T
	cluster *clustertest.Cluster
	loop    *client.Loop
}

func withRemoteJobs(t *testing.T, test func(j remoteJobs)) {
	t.Setenv("RAFTBOARD_PROFILE", "none")
	synctest.Test(t, func(t *testing.T) {
		j := remoteJobs{T: t, cluster: clustertest.Start(t, clustertest.Options{})}
		c, err := client.Dial(client.Config{Endpoints: j.cluster.Addrs(), As: "bob", Dialer: j.cluster.Dial})
		j.ok(nil, err)
		defer func() { _ = c.Close() }()
		j.run(0, "post claims/a 1")
		open := &boardpb.LoopOpen{Nonce: "worker", TtlMs: time.Hour.Milliseconds(),
			Process: &boardpb.Process{Host: "gpu-2", Pid: 4711, Slot: new(uint32(3)), WorkerId: "w", Pattern: "claims/*", BacksOffAlone: true}}
		j.ok(c.Board("").Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: open}}))
		j.loop, err = c.Board("").OpenLoop(t.Context(), client.LoopOptions{Nonce: open.Nonce, TTL: time.Hour})
		j.ok(nil, err)
		test(j)
	})
}

func (j remoteJobs) ok(res *boardpb.Result, err error) {
	j.Helper()
	if err != nil || res != nil && (res.Outcome != boardpb.Outcome_OUTCOME_OK || len(res.Results) > 0) {
		j.Fatal(res, err)
	}
}

// run matches standard output, followed by standard error.
func (j remoteJobs) run(status int, line string, wants ...string) {
	j.Helper()
	out, err := runOnVirtualTime(j.T, j.cluster, append(strings.Fields(line), "--as", "ann", "--endpoints", strings.Join(j.cluster.Addrs(), ","))...)
	if j.Logf("%s\n%s", line, out); exitcode.From(err) != status {
		j.Errorf("%s ended with %v", line, err)
	}
	for _, want := range wants {
		if !regexp.MustCompile("(?m)" + want).MatchString(out) {
			j.Errorf("%s does not print %s", line, want)
		}
	}
}

func (j remoteJobs) claim(key string) *client.Lease {
	held, res, err := j.loop.Claim(j.Context(), key, client.ClaimOptions{Duration: time.Hour})
	j.ok(res, err)
	return held
}

func (j remoteJobs) report(generation uint64, report *boardpb.AttemptReport) {
	report.Key, report.Generation = "claims/a", generation
	j.ok(j.loop.Board().Report(j.Context(), report))
}

func stderrAt(offset uint64, text string) []*boardpb.Output {
	return []*boardpb.Output{{Offset: offset, Data: []byte(text)}}
}

func TestAUserFindsAHungJobAndItsEarlierAttempts(t *testing.T) {
	withRemoteJobs(t, func(j remoteJobs) {
		j.run(exitcode.NotFound, "logs claims/typo")
		j.run(exitcode.Usage, "logs claims/a --attempt 0")
		j.run(0, "logs claims/a", "nobody has claimed")
		held := j.claim("claims/a")
		j.report(1, &boardpb.AttemptReport{Output: stderrAt(2048, "\x1b[31mloading\x1b[0m"), Progress: new("step 2"),
			Counts: []*boardpb.Count{{Name: "cost", Value: 0.1}}})
		time.Sleep(10 * time.Second)
		j.run(0, "claims -o wide", `held +gpu-2 +4711 +3 +0m10s +progress: step 2; cost=0.1; last line: loading$`)
		j.run(0, "who", `^bob +gpu-2 +4711 +0m10s +0m\d+s +claims/a +progress: step 2`)
		j.run(0, "why claims/a", `gpu-2`, `^progress +bob +step 2`, `^printed +bob +0m10s ago: loading .*logs .*claims/a -f`)
		j.run(0, "logs claims/a", `\Aloading\n-- attempt 1 by bob on gpu-2 \(pid 4711, slot 3\).*last printed 10s ago`, `2(.0)? KiB of standard error dropped`)
		j.run(0, "logs claims/a --raw", `\A\x1b\[31mloading\x1b\[0m--`)
		j.run(0, "logs claims/a -o json", `"text":"loading","dropped":2048.*\}\n\z`)

		j.ok(held.Fail(j.Context(), "out of memory", 0))
		held = j.claim("claims/a")
		j.report(2, &boardpb.AttemptReport{Counts: []*boardpb.Count{{Name: "cost", Value: 0.2}}})
		j.run(0, "logs claims/a", `\A-- attempt 1 .*failed: out of memory.*last line: loading\n-- attempt 2`, `printed nothing`,
			`logs .*claims/a --gen 1`, `together: cost=0.3$`)
		j.run(0, "logs claims/a --gen 1", `\Aloading\n`)
		j.run(0, "logs claims/a --attempt 1 -f", `\Aloading\n`)
		j.run(exitcode.NotFound, "logs claims/a --attempt 3")
		j.run(exitcode.NotFound, "logs claims/a --gen 3")
		j.run(0, "why claims/a", `^counted .*cost=0.3 in all`)
		j.run(0, "queue list", `^claims/\* .*cost=0.3$`)
		j.run(0, "queue list claims/a* -o json", `"sums":\{"cost":0.3`)

		j.report(2, &boardpb.AttemptReport{Output: []*boardpb.Output{{Stdout: true, Data: []byte("42")}}})
		j.ok(held.Complete(j.Context(), []byte("42"), ""))
		j.report(2, &boardpb.AttemptReport{StdoutIsResult: true, Last: true})
		j.run(0, "logs claims/a", `\A--`, `standard output became the result`)
		for _, key := range []string{"claims/f", "claims/b", "claims/c", "claims/d", "claims/e"} {
			j.run(0, "post "+key+" 1")
			j.ok(j.claim(key).Fail(j.Context(), "no credit", 0))
		}
		j.run(0, "who", `^bob +gpu-2 +4711 .*backs off.*claims/e: no credit$`)
	})
}

func TestLogsAndResultsAreAwaitedThroughAnOutageAndARetry(t *testing.T) {
	withRemoteJobs(t, func(j remoteJobs) {
		var readers sync.WaitGroup
		readers.Go(func() {
			j.run(0, "logs claims/a --follow", `\Aone line\ntwo\n-- nobody.*\n-- attempt 1.*\n-- progress: half\n-- attempt 1.*failed: broken\n-- attempt 2.*\n-- attempt 2.*completed\n\z`)
		})
		time.Sleep(time.Second)
		readers.Go(func() { j.run(0, "logs claims/a -f -o json", `\A(\{.*\n){3,9}\{.*"status":"done".*\n\z`) })
		time.Sleep(time.Second)
		readers.Go(func() { j.run(0, "results claims/a --wait 1h", `^claims/a +1 +42$`) })
		held := j.claim("claims/a")
		j.report(1, &boardpb.AttemptReport{Output: stderrAt(0, "one "), Progress: new("half")})
		time.Sleep(time.Second)
		down := []int{j.cluster.Leader(), (j.cluster.Leader() + 1) % 3}
		for _, node := range down {
			j.cluster.Kill(node)
		}
		time.Sleep(30 * time.Second)
		for _, node := range down {
			j.cluster.Restart(node)
		}
		time.Sleep(10 * time.Second)
		j.report(1, &boardpb.AttemptReport{Output: stderrAt(4, "line"), Last: true})
		j.ok(held.Fail(j.Context(), "broken", 0))
		held = j.claim("claims/a")
		j.report(2, &boardpb.AttemptReport{Output: stderrAt(0, "two\n"), Last: true})
		time.Sleep(10 * time.Second)
		j.ok(held.Complete(j.Context(), []byte("42"), ""))
		readers.Wait()
	})
}

func TestAUserFindsWhatCannotLand(t *testing.T) {
	withRemoteJobs(t, func(j remoteJobs) {
		held := j.claim("claims/a")
		gatewaytest.Review(j.T, held, boardpb.ReviewStep_REVIEW_STEP_BEGIN, `{"branch":"main","stage":"held_up","problem":"the remote is down"}`)
		j.run(0, "claims", "held .*cannot land on main yet: the remote is down$")
		j.ok(held.GiveBack(j.Context()))
		j.run(0, "claims", "items that cannot land now: 1; raftboard why .*claims/a")
		j.run(0, "why claims/a", "generation 1 cannot land on main yet: the remote is down")
	})
}
