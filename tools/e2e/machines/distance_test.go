//go:build deploy

package machines_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftboard/jepsen/wan"
	"raftboard/tools/e2e/machines"
)

func deployInSixCommands(t *testing.T, n *machines.Network) {
	t.Helper()
	n.DeployWith(inAnotherTerminal("raftboard serve --init"), inAnotherTerminal("raftboard serve --join STRING"))
	n.On("workstation").Eventually("raftboard status | grep 'healthy.*3/3 voters'")
}

type clusterStatus struct {
	Term        int
	Leader      struct{ Name string }
	Leaderships []struct{ Time string }
	CanLose     int `json:"can_lose"`
}

func statusFrom(t *testing.T, m *machines.Machine) (s clusterStatus) {
	t.Helper()
	out := m.Run("raftboard status -o json 2>/dev/null")
	if err := json.Unmarshal([]byte(out), &s); err != nil || s.Leader.Name == "" {
		t.Fatalf("the status names no leader (%v): %s", err, out)
	}
	return s
}

// wantNoElection writes now and then, so that the cluster is both idle and in use. Every write must succeed.
func wantNoElection(t *testing.T, m *machines.Machine) {
	t.Helper()
	lasts, err := time.ParseDuration(cmp.Or(os.Getenv("STEADY"), "10s"))
	if err != nil {
		t.Fatalf("set STEADY to a time such as 10m: %v", err)
	}
	before := statusFrom(t, m)
	for began := time.Now(); time.Since(began) < lasts; {
		m.Run("sleep 2; raftboard append facts/beat 1")
	}
	if after := statusFrom(t, m); after.Term != before.Term {
		t.Fatalf("the cluster held an election: it was %+v, and is %+v", before, after)
	}
}

func TestAClusterAcrossRegionsKeepsItsLeaderWithDefaultSettings(t *testing.T) {
	t.Parallel()
	n := machines.New(t, "workstation", "n1", "n2", "n3")
	far := n.Separate(wan.Regions, "n1", "n2", "n3")
	for _, name := range []string{"n1", "n2", "n3"} { // as on a kernel without BBR
		n.On(name).Run("for to in $(ip -o route show dev wan0 | cut -d' ' -f1); do ip route change $to dev wan0 congctl lock cubic; done")
	}
	deployInSixCommands(t, n)
	if far.Carried() == 0 {
		t.Fatal("the nodes bypassed the delayed links")
	}
	workstation := n.On("workstation")
	wantNoElection(t, workstation)
	if s := statusFrom(t, workstation); len(s.Leaderships) != 1 || s.CanLose != 1 {
		t.Errorf("the founder should have led throughout, with a node to spare: %+v", s)
	}

	n.On("n1").Run("kill -KILL $(<pid)") // the two that remain are 280 ms apart
	workstation.Run("raftboard append facts/beat 1 --leader-wait 1m")
	wantNoElection(t, workstation)
	wantAdviceToLoadBBR(t, n, statusFrom(t, workstation).Leader.Name)
}

// wantAdviceToLoadBBR has the leader send a large value on a connection that it dialled, and its follower on one that it accepted.
func wantAdviceToLoadBBR(t *testing.T, n *machines.Network, leaderName string) {
	t.Helper()
	followerName := map[string]string{"n2": "n3", "n3": "n2"}[leaderName]
	workstation, leader := n.On("workstation"), n.On(leaderName)
	leader.Paste("raftboard login STRING", workstation.Run("raftboard invite reader"))
	warned := func(m *machines.Machine) bool {
		return strings.Contains(m.Run("cat /var/lib/standins/journal"), "run modprobe tcp_bbr")
	}
	for try := 0; !warned(leader) || !warned(n.On(followerName)); try++ {
		if try == 20 { // a warning needs a lost packet first
			t.Fatal("a node did not warn that it lacks BBR")
		}
		workstation.Run(fmt.Sprintf(`printf '"%%0300000d"' 0 | raftboard append facts/large%d -`, try))
		leader.Run(fmt.Sprintf("raftboard get facts/large%d --endpoints %s:8970 --consistency stale >/dev/null || true", try, followerName))
	}
}

func TestAWorkerOnAThinLinkBehindAProxyOutlivesTheLeader(t *testing.T) {
	t.Parallel()
	const itemBytes = 400_000
	items, err := strconv.Atoi(cmp.Or(os.Getenv("ITEMS"), "64"))
	if err != nil {
		t.Fatalf("set ITEMS to a number such as 200: %v", err)
	}
	n := machines.New(t, "workstation", "n1", "n2", "n3", "proxy", "worker")
	n.Separate(wan.Regions, "n1", "n2", "n3")
	deployInSixCommands(t, n)
	workstation, worker := n.On("workstation"), n.On("worker")
	began := time.Now()
	workstation.Run(fmt.Sprintf("head -c %d /dev/urandom | base64 -w %d | raftboard post --from - --format lines --key 'claims/{@row}'",
		items*itemBytes/4*3, itemBytes))
	t.Logf("posting took %v", time.Since(began).Round(time.Second))
	thin := n.BehindProxy()
	worker.Paste("raftboard login STRING", workstation.Run("raftboard invite far-worker"))
	leader := n.On(statusFrom(t, workstation).Leader.Name)

	began, before := time.Now(), thin.Carried()
	worker.Run(`touch started; (set +e; raftboard work 'claims/*' -j 32 --until-empty -- sh -c 'echo >>started; tr -d "\n" | wc -c'
		echo "exit $?" >ended) &>>/var/lib/standins/journal &`)
	worker.Eventually(fmt.Sprintf("[[ -s ended ]] || (($(wc -l <started) >= %d))", items/4))
	leader.Run("kill -KILL $(<pid)")
	worker.Run("test ! -e ended")
	contains(t, worker.Eventually("grep exit ended"), "exit 0")

	moved := float64(thin.Carried()-before) / float64(items*itemBytes)
	t.Logf("%d items took %v, and the link carried %.3f times their size", items, time.Since(began).Round(time.Second), moved)
	if moved < 1 || moved > 1.2 {
		t.Error("the link should carry from 1 to 1.2 times the payload")
	}
	if started := strings.Count(worker.Run("cat started"), "\n"); started != items {
		t.Errorf("the command ran %d times for %d items", started, items)
	}
	wantFirstAttempts(t, workstation, items, itemBytes)
}

// wantFirstAttempts checks that the result of each item is the size of its input.
func wantFirstAttempts(t *testing.T, m *machines.Machine, items, itemBytes int) {
	t.Helper()
	clean := 0
	for line := range strings.Lines(m.Run("raftboard results 'claims/*' -o jsonl 2>/dev/null")) {
		var item struct{ Result, Attempts int }
		if err := json.Unmarshal([]byte(line), &item); err != nil {
			t.Fatal(err)
		}
		if item.Result == itemBytes && item.Attempts == 1 { // a lost lease costs an attempt
			clean++
		}
	}
	if clean != items {
		t.Errorf("%d of %d items got the right result in their first attempt", clean, items)
	}
}
