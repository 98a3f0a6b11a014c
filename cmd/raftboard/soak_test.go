//go:build long

package main

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"math"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"raftboard/client"
	"raftboard/client/localcluster"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/platform"
)

var hashDir = flag.String("hash-dir", "", "the directory whose files the workers hash (default: 60 generated files)")

// T-88: without a reachable node every verb says so, soon, with address and fix, and leaves nothing behind.
func TestT88EveryVerbSaysThatNoNodeIsReachableAndWritesNothing(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	_ = l.Close()
	calls := lines()
	calls["needs"] = "needs claims/a"
	calls["erase"] = "erase findings/a --yes"
	calls["follow"] = "follow claims/a"
	calls["failures"] = "failures"
	calls["steps"] = "steps claims/a"
	calls["answer"] = "answer claims/a yes"
	calls["waits"] = "waits claims/a"
	calls["trigger pause"] = "trigger pause nightly"
	calls["trigger resume"] = "trigger resume nightly"
	base := t.TempDir()
	dirs := []string{filepath.Join(base, "a"), filepath.Join(base, "b", "deep"), filepath.Join(base, "c")}
	for _, dir := range dirs {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	n := 0
	for _, c := range leaves(testApp().root()) {
		name := strings.TrimPrefix(c.CommandPath(), "raftboard ")
		if offline(name) || name == "progress" || name == "emit" || name == "step" { // they warn or wait, so that an outage fails no job
			continue
		}
		if name == "tree-changes" { // it asks only git
			continue
		}
		line, known := calls[name]
		if !known {
			t.Errorf("no call of %q in this test", name)
			continue
		}
		dir := dirs[n%len(dirs)]
		n++
		// A verb that kept trying until its timeout, or waited for a leader, would outlast the test.
		env := []string{"RAFTBOARD_ENDPOINTS=" + addr, "RAFTBOARD_TIMEOUT=24h", "RAFTBOARD_LEADER_WAIT=24h"}
		stdout, stderr, status := raftboard(t, dir, env, strings.Fields(line)...)
		if name == "txn" { // its input is looked at first
			if status != 7 {
				t.Errorf("txn of nothing: status %d, %s", status, stderr)
			}
			continue
		}
		if status != 5 || !strings.Contains(stderr, "no node can be reached: "+addr+": connection refused") || !strings.Contains(stderr,
			"\nhint: ") || stdout != "" {
			t.Errorf("%s: status %d, stdout %q, stderr %q", line, status, stdout, stderr)
		}
	}
	for _, dir := range dirs {
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s holds %v (%v)", dir, left, err)
		}
	}
}

// SPEC 3.7-11: nodes in three time zones decide alike about a lock, whoever of them leads, and show
// one time for its end, in UTC.
func TestALockIsOneLockInEveryTimeZone(t *testing.T) {
	t.Parallel()
	c := launchTrioIn(t, "America/New_York", "UTC", "Asia/Kolkata")
	c.awaits("ready", ready(3))
	c.must("node", "settings", "grace=0s")
	mine := strings.TrimSpace(c.must("loop", "open", "--ttl", "10m", "-o", "name", "--as", "w1"))
	other := strings.TrimSpace(c.must("loop", "open", "--ttl", "10m", "-o", "name", "--as", "w2"))
	c.must("phase", "define", "research", "--as", "orc")
	c.must("phase", "lock", "research", "--ttl", "10m", "--loop", mine, "--as", "w1")
	type lock struct {
		Until string `json:"locked_until"`
		By    string `json:"locked_by"`
	}
	ends := map[string]bool{}
	for range c.nodes {
		s := c.awaits("led and ready", ready(3))
		for addr := range strings.SplitSeq(c.endpoints, ",") {
			var got lock
			if err := json.Unmarshal([]byte(c.must("phase", "read", "research", "-o", "json", "--as", "w1", "--endpoints", addr)), &got); err != nil {
				t.Fatal(err)
			}
			until, err := time.Parse("2006-01-02T15:04:05.000Z", got.Until)
			if left := time.Until(until); err != nil || got.By != "w1" || left < 8*time.Minute || left > 11*time.Minute {
				t.Errorf("led by %s, %s shows %+v", s.Leader.Name, addr, got)
			}
		}
		_, said, status := c.run("phase", "lock", "research", "--loop", other, "--as", "w2")
		if status != 4 || !strings.Contains(said, "held by w1") {
			t.Errorf("led by %s: exit status %d, %s", s.Leader.Name, status, said)
		}
		next := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[s.Leader.Name]
		c.awaits("one that hands over", func(*statusJSON) bool {
			_, _, status := c.run("node", "step-down", "--to", next)
			return status == 0
		})
		ends[s.Leader.Name] = true
	}
	c.must("phase", "unlock", "research", "--gen", "1", "--loop", mine, "--as", "w1")
	c.must("phase", "lock", "research", "--ttl", "1s", "--loop", mine, "--as", "w1")
	c.awaits("one where the lock has run out", func(*statusJSON) bool {
		_, _, status := c.run("phase", "lock", "research", "--loop", other, "--as", "w2")
		return status == 0
	})
	if len(ends) < 2 {
		t.Errorf("only %v led", ends)
	}
}

func TestListSortsAllKeysAndContinuesInThatOrder(t *testing.T) {
	t.Parallel()
	_, run := commandsOnNewNode(t)
	run(0, strings.Repeat("x\n", 101_000), "post --from - --key claims/{@row}")
	run(0, "", "post claims/y 123456")
	run(0, "", "post claims/z 12345")
	for line, want := range map[string]string{
		"--sort rev --limit 2":                    "claims/z claims/y",
		"--sort bytes --limit 2 --after claims/y": "claims/z claims/1",
		"--author me --limit 1 --after claims/1":  "claims/10",
	} {
		out, said := run(0, "", "list -o name "+line)
		if keys := strings.Fields(out); strings.Join(keys, " ") != want || !strings.Contains(said, "--after "+keys[len(keys)-1]+",") {
			t.Errorf("%s: got %q, %q; want %s", line, out, said, want)
		}
	}
	run(exitcode.NotFound, "", "list --sort rev --after claims/missing")
	for line, want := range map[string]int{"list --limit 2500": 2500, "list claims/*z": 1, "dump claims/22*": 1111, "diff claims/22* --limit 2000": 1111} {
		if out, _ := run(0, "", line+" -o name"); strings.Count(out, "\n") != want {
			t.Errorf("%s printed %d keys, want %d", line, strings.Count(out, "\n"), want)
		}
	}
	if out, _ := run(0, strings.Repeat("x\n", 2500), "post --from - --key claims/{@row} --dry-run"); strings.Count(out, "\n") != 1+2500 {
		t.Errorf("the table has %d lines", strings.Count(out, "\n"))
	}
}

func TestTheDemoFailsWhenAnItemIsCompletedTwice(t *testing.T) {
	t.Parallel()
	r, stderr, status := runDemo(t, "--inject", "double")
	if status != 1 || r.CompletedTwice != 1 || r.Lost != 0 || !strings.Contains(stderr, "was completed 2 times") {
		t.Errorf("exit status %d: %+v\n%s", status, r, stderr)
	}
}

// The loop outlives the command, so its end cannot do the cleaning up for it.
func TestWaitingClaimsOfTheCommandLine(t *testing.T) {
	t.Parallel()
	node := onOneNode(t)
	conn, err := client.Dial(client.Config{Endpoints: []string{node.endpoints}, As: "other"})
	node.check(err)
	t.Cleanup(func() { node.check(conn.Close()) })
	for name, steps := range waitingCases(t) {
		t.Run(name, func(t *testing.T) {
			c, board := commandLine{t, node.endpoints}, strings.ToLower(rand.Text())
			_, err := conn.CreateBoard(t.Context(), board, nil)
			c.check(err)
			start := func(claim waitingClaim) waitingCaller {
				loop, err := conn.Board(board).OpenLoop(t.Context(), client.LoopOptions{TTL: time.Hour, Manual: true})
				c.check(err)
				target, known := map[string][]string{"key": {claim.target}, "keys": strings.Split(claim.target, ","), "next": {"--next", claim.target}}[claim.kind]
				if !known {
					t.Fatalf("unknown kind %s", claim.kind)
				}
				process := c.start(append([]string{"claim", "-b", board, "--as", "other", "--loop", loop.ID(), "--ttl", "1h", "--wait", claim.wait.String()}, target...)...)
				return waitingCaller{
					answer: func() string { return answerOf(process) },
					cancel: func() { process.signal(syscall.SIGINT); c.endsWith(130, process) },
					kill:   func() { process.signal(syscall.SIGKILL); process.ends() },
				}
			}
			(&waitingCase{T: t, board: conn.Board(board), start: start}).run(steps)
		})
	}
}

func TestTheSteeringBenchmarkAddsUpAtASmallSize(t *testing.T) {
	t.Parallel()
	got := &reportedMetrics{T: t, byUnit: map[string]float64{}}
	s := startSteering(got, 1)
	s.bulk(10)
	s.fanOut(10)
	s.claimBehind(10, 2)
	s.underRate(4, 20*time.Millisecond, 2)
	for _, unit := range []string{"cancel-x-post", "retry-parked-x-post", "retry-cancelled-x-post", "edit-x-post", "cancel-write-p99-ms",
		"pause-write-max-ms", "x-behind-paused", "x-behind-running-limit", "x-behind-rate-limit", "x-behind-assigned", "grants/s", "dependents-write-p99-ms"} {
		if n := got.byUnit[unit]; n == 0 || math.IsNaN(n) || math.IsInf(n, 0) {
			t.Errorf("%s is %v", unit, n)
		}
	}
}

func TestWorkersHashEveryFileThoughTheLeaderAndOneOfThemAreKilled(t *testing.T) {
	t.Parallel()
	c := commandLine{T: t}
	binary, err := exec.LookPath("raftboard")
	c.check(err)
	cluster, err := localcluster.Start(t.Context(), localcluster.Options{Binary: binary, Dir: t.TempDir(), Nodes: 3, As: "test", Say: func(string, string) {}})
	t.Cleanup(cluster.Close)
	c.check(err)
	c.endpoints = strings.Join(cluster.Endpoints(0), ",")
	c.run("node", "settings", "grace=2s")

	dir := *hashDir
	if dir == "" {
		dir = t.TempDir()
		for i := range 60 {
			c.check(os.WriteFile(filepath.Join(dir, fmt.Sprintf("file %d é.txt", i)), fmt.Append(nil, i), 0o600))
		}
	}
	var list []byte
	want := map[string]int{}
	c.check(filepath.WalkDir(cli.FromRoot(dir)+"/", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		want[fmt.Sprintf("%x  %s", sha256.Sum256(data), path)] = 1
		list = fmt.Appendln(list, path)
		return err
	}))
	listFile := filepath.Join(t.TempDir(), "files.txt")
	c.check(os.WriteFile(listFile, list, 0o600))
	c.run("post", "--from", listFile, "--key", "claims/{@hash}")

	// Each worker stalls after a few files until the gate opens, so both hold items when the kills come.
	gate := filepath.Join(t.TempDir(), "gate")
	const script = `read -r path
		until [ -e "$0" ] || [ $(echo >>count; wc -l <count) -le 10 ]; do echo stalled >&2; sleep 0.2; done
		sha256sum "$path"`
	start := func(name string) *background {
		worker := c.start("work", "claims/*", "-j", "4", "--until-empty", "--ttl", "5s", "--as", name, "--", "sh", "-c", script, gate)
		worker.says("stalled")
		return worker
	}
	victim, survivor := start("victim"), start("survivor")
	victim.signal(syscall.SIGKILL)
	c.check(os.WriteFile(gate, nil, 0o600))
	_, err = cluster.KillLeader(t.Context())
	c.check(err)
	c.endsWith(0, survivor)

	got, retried := map[string]int{}, 0
	for line := range strings.Lines(c.run("results", "claims/*", "-o", "jsonl")) {
		var row struct {
			Result   string
			Attempts int
		}
		c.check(json.Unmarshal([]byte(line), &row))
		got[row.Result]++
		retried += row.Attempts - 1
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the results differ (-want +got):\n%s", diff)
	}
	if retried <= 0 {
		t.Error("the survivor took over none of the victim's items")
	}
	t.Logf("%d files, %d attempts repeated", len(want), retried)
}

func TestLongTranscripts(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // or the workers would ignore it under nohup
	runScripts(t, scriptsIn(t, "testdata/script-long"))
}

func TestAKilledWaiterHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	holder, named := c.run("loop", "open", "--ttl", "1h", "-o", "name"), c.run("loop", "open", "--ttl", "1h", "-o", "name")
	c.run("post", "claims/d", "1")
	c.run("claim", "claims/a", "claims/b", "claims/c", "claims/d", "--ttl", "1h", "--loop", holder)
	wait := func(verb string, args ...string) *background {
		return c.start(append([]string{verb, "--ttl", "1h", "--wait", "1m"}, args...)...)
	}
	killed := []*background{wait("claim", "claims/a"), wait("run", "--claim", "claims/a", "--", "true"), wait("claim", "claims/b", "--loop", named)}
	suspended, healthy := wait("claim", "claims/a"), wait("claim", "claims/c", "claims/d")
	c.awaitLine("claims/a", 3)
	c.awaitLine("claims/b", 1)
	c.awaitLine("claims/c", 1)
	for _, process := range killed {
		process.signal(syscall.SIGKILL)
		process.ends()
	}
	suspended.signal(platform.SIGSTOP)
	for _, key := range []string{"claims/c", "claims/d", "claims/b"} {
		c.run("release", key, "--gen", "1", "--loop", holder)
	}
	c.endsWith(0, healthy)

	// The waiter under a long loop was granted generation 2, and never confirmed it.
	c.prints("generation 3 ", "claim", "claims/b", "--wait", "1m")
	c.awaitLine("claims/a", 0)
	suspended.signal(platform.SIGCONT)
	c.awaitLine("claims/a", 1)
	c.run("release", "claims/a", "--gen", "1", "--loop", holder)
	c.endsWith(0, suspended)

	// The confirmed grant is older than the one that lapsed. It lives on, in a long loop.
	loop := c.run("get", "claims/d", "-o", "template={{.lease.loop}}")
	c.run("complete", "claims/d", "--gen", "2", "--loop", loop)
	status, _, err := c.board().LoopStatus(t.Context(), loop, client.ReadOptions{})
	c.check(err)
	if got := status.GetLoop().GetTtlMs(); got != (2 * time.Hour).Milliseconds() {
		t.Errorf("the holder's loop has a ttl of %d ms", got)
	}
}

func TestASignalToRunCostsTheItemNoAttempt(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // as above, for a test that runs under nohup
	for i, script := range []string{
		"kill -INT $PPID; exec sleep 120", "kill -TERM $PPID; exec sleep 120", "kill -HUP $PPID; exec sleep 120",
		// A service manager signals every process, here the child first. run waits for the rest of the child's group, so it sees its own signal.
		"(while kill -0 $$ 2>/dev/null; do sleep 0.1; done; kill -TERM $PPID; sleep 9) & kill -TERM $$",
	} {
		key := fmt.Sprint("claims/", i)
		c.run("post", key, "1")
		process := c.start("run", "--next", key, "--", "sh", "-c", script)
		process.says("released " + key)
		c.endsWith(130, process)
		c.prints(`"attempts":0`, "get", key, "-o", "json")
		c.prints("ended by released", "claim", key)
	}
}
