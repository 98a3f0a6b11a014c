//go:build long

package transport_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestT85OneOfThreeFindsAWayInWhicheverFileIsGone(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, onFiles(3))
		victim := c.Follower()
		m := c.Members[victim]
		for i := range 6 {
			fillSerially(t, c, c.Leader(), 10*i, 10*(i+1))
			time.Sleep(3 * time.Second)
		}
		tried, rejoined := map[string]bool{}, 0
		next := func() string {
			for _, file := range filesOf(t, m.Dir) {
				kind := filepath.Base(file) // one of each kind: of the snapshots the newest
				if !tried[kind] {
					tried[kind] = true
					return file
				}
			}
			return ""
		}
		for {
			c.WaitReady()
			name := m.Name
			c.Kill(victim)
			file := next()
			if file == "" {
				break
			}
			without(t, m, m.Dir, file)
			if err := c.TryRestart(victim); err != nil {
				hint := advice(t, file, err)
				if rewritten(t, m, file, hint) {
					c.Restart(victim)
				} else {
					found := removal.FindStringSubmatch(hint)
					if found == nil {
						t.Fatalf("without %s the advice names no command: %s", file, hint)
					}
					rejoined++
					rejoin(t, c, victim, strings.ReplaceAll(found[1], "NAME", name), name)
				}
			}
			theSameOnEveryNode(t, c)
			fillSerially(t, c, c.Leader(), 0, 12) // new snapshots
			time.Sleep(3 * time.Second)
		}
		if rejoined != 3 {
			t.Errorf("%d times it had to join anew; without its identity and its two stores it must", rejoined)
		}
		c.Restart(victim)
		theSameOnEveryNode(t, c)
	})
}

func TestT85ASingleNodeFindsAWayInWhicheverFileIsGone(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, onFiles(1))
		for i := range 6 {
			fillSerially(t, c, 0, 10*i, 10*(i+1))
			time.Sleep(3 * time.Second)
		}
		c.Kill(0)
		m := c.Members[0]
		whole := m.Dir
		refusals := 0
		same := func(file, how string) {
			t.Helper()
			c.WaitReady()
			for i := range 60 {
				if got := as(t, c, "w1", 0).value(key(i)); got != "1" {
					t.Errorf("without %s, %s: %s reads %q", file, how, key(i), got)
				}
			}
			c.Kill(0)
		}
		for _, file := range filesOf(t, whole) {
			if _, err := os.Stat(filepath.Join(whole, file)); err != nil {
				continue // of a snapshot that a newer one has replaced since the node went on from the copy
			}
			without(t, m, whole, file)
			err := c.TryRestart(0)
			if err == nil {
				same(file, "started as it is")
				continue
			}
			refusals++
			hint := advice(t, file, err)
			if rewritten(t, m, file, hint) {
				c.Restart(0)
				same(file, "written again")
				continue
			}
			for _, want := range []string{"a copy of this directory", "--bootstrap-expect 1"} {
				if !strings.Contains(hint, want) {
					t.Fatalf("without %s a single node is told %q: there is no other node", file, hint)
				}
			}
			m.Dir = whole // the copy
			c.Restart(0)
			same(file, "gone on from the copy")
			if whole = m.Dir; strings.HasSuffix(file, ".wal") { // the other way: anew
				c.Wipe(0)
				c.Restart(0)
				c.WaitReady()
				as(t, c, "w1", 0).ok(set("results/w1/anew", "1"))
				c.Kill(0)
				m.Dir = whole
			}
		}
		if refusals < 4 {
			t.Errorf("%d starts were refused; the version, the identity and the two stores cannot be missed", refusals)
		}
	})
}

func TestT41NoReadOnAnotherNodeIsOlderThanAnAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	const rounds = 1200
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		face := lines(c)
		p := newParticipant(t, face, "w1", 0)
		ask := func(node int, request *wirepb.ReadRequest) *wirepb.ReadResponse {
			for range 200 {
				ctx, cancel := context.WithTimeout(p.ctx, 6*time.Second)
				answer, err := face[node].Read(ctx, request)
				cancel()
				if err == nil {
					return answer
				}
				time.Sleep(50 * time.Millisecond)
			}
			t.Fatalf("node %d gives no answer", node)
			return nil
		}
		request := func(kind wirepb.Consistency, rev uint64) *wirepb.ReadRequest {
			r := proto.CloneOf(getQuery("results/w1/r"))
			r.Consistency, r.AtLeastRev = kind, rev
			return r
		}
		down, leaders, behind := -1, map[int]bool{}, 0
		written := map[uint64]string{} // by rev
		newest := func(rev uint64) (value string) {
			for ; rev > 0 && value == ""; rev-- {
				value = written[rev]
			}
			return value
		}
		for n := range rounds {
			switch { // five leaders change, by a kill or by their own will, and a follower restarts
			case n%240 == 119:
				down = c.Leader()
				if n%480 == 119 {
					c.Kill(down)
				} else if err := c.Members[down].Server.Node().StepDown(t.Context(), ""); err != nil {
					t.Fatal(err)
				} else {
					down = -1
				}
			case n == 780:
				down = c.Follower()
				c.Kill(down)
			case n%240 == 160 && down >= 0, n == 820:
				c.Restart(down)
				down = -1
			}
			writer := n % 3
			if writer == down {
				writer = (writer + 1) % 3
			}
			p.home = writer
			value := fmt.Sprint(n)
			r := p.do(set("results/w1/r", value))
			if r.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Fatalf("set %d: %v", n, r)
			}
			written[r.Rev] = value
			for node := range face {
				if node == writer || node == down {
					continue
				}
				kind, rev := wirepb.Consistency_CONSISTENCY_UNSPECIFIED, uint64(0)
				if n%4 == 3 {
					kind, rev = wirepb.Consistency_CONSISTENCY_AT_LEAST, r.Rev
				}
				// Nobody else writes: what is not older is this value.
				stale := ask(node, request(wirepb.Consistency_CONSISTENCY_STALE, 0))
				if want := newest(stale.Rev); stale.Rev == 0 || string(stale.GetGet().Entry.Value) != want || stale.GetGet().Entry.Rev > stale.Rev {
					t.Fatalf("round %d: a stale read on node %d says rev %d and shows %v, want %s", n, node, stale.Rev, stale.GetGet().Entry, want)
				}
				if stale.Rev < r.Rev {
					behind++
				}
				fresh := ask(node, request(kind, rev))
				if string(fresh.GetGet().Entry.Value) != value || fresh.Rev < r.Rev {
					t.Fatalf("round %d: node %d shows %v at rev %d; %s was acknowledged on node %d at rev %d",
						n, node, fresh.GetGet().Entry, fresh.Rev, value, writer, r.Rev)
				}
			}
			if n%50 == 0 {
				leaders[c.Leader()] = true
			}
		}
		if behind == 0 || len(leaders) < 2 {
			t.Errorf("%d stale reads were behind, nodes %v led: the test proves nothing", behind, leaders)
		}
	})
}

func TestAuthoritiesAndCertificatesAreExchangedWhileNoCallFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, p, old := secureCluster(t, 30*24*time.Hour)
		member, err := client.Dial(client.Config{Endpoints: c.Addrs(), As: "worker-1", Dialer: c.Dial,
			TLS: p.client(p.issue(old, certs.Request{Name: "worker-1"}))})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = member.Close() }()
		var calls, fresh atomic.Int64
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan struct{}, 2)
		go func() { // one that stays connected
			defer func() { ended <- struct{}{} }()
			for ctx.Err() == nil {
				if _, err := member.Board("default").Append(t.Context(), "facts/a", []byte("1"), client.AppendOptions{}); err != nil {
					t.Errorf("after %d calls: %v", calls.Load(), err)
				}
				calls.Add(1)
				time.Sleep(50 * time.Millisecond)
			}
		}()
		go func() { // and one that connects anew for every call, to each node in turn
			defer func() { ended <- struct{}{} }()
			secure := p.client(certs.Paths{Cert: filepath.Join(p.dir, "worker-1.crt"), Key: filepath.Join(p.dir, "worker-1.key"), CA: filepath.Join(p.dir, "bundle.crt")})
			for i := 0; ctx.Err() == nil; i++ {
				if err := call(t, c, i%3, secure, askStatus); err != nil {
					t.Errorf("a new connection: %v", err)
				}
				fresh.Add(1)
				time.Sleep(200 * time.Millisecond)
			}
		}()
		step := func(what string) {
			time.Sleep(3 * certs.CheckEvery)
			t.Logf("%s: %d calls, %d connections", what, calls.Load(), fresh.Load())
		}
		next := p.authority()
		step("old")
		p.believe(old, next)
		step("both are believed")
		p.nodes(next)
		p.issue(next, certs.Request{Name: "worker-1"})
		step("new certificates")
		p.believe(next)
		step("the new one alone is believed")
		for _, pair := range [][2]int{{0, 1}, {1, 2}, {2, 0}} { // the nodes connect to each other anew
			c.Net.Break(c.Members[pair[0]].Host, c.Members[pair[1]].Host)
			time.Sleep(time.Second)
			c.WaitReady()
		}
		step("new connections")
		stop()
		<-ended
		<-ended
		if calls.Load() < 100 || fresh.Load() < 100 {
			t.Errorf("%d calls and %d connections prove nothing", calls.Load(), fresh.Load())
		}
		theirs := p.issue(old, certs.Request{Name: "late"})
		if err := call(t, c, 0, p.client(theirs), askStatus); err == nil {
			t.Error("a certificate of the old authority is still good")
		}
	})
}

func TestAnHourOfForwardingLoseNoCommandToTheAgeOfAConnection(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Configure: func(_ int, cfg *transport.Config) {
			cfg.Timing.Commit = time.Second // an hour of a quiet cluster is cheaper so
		}})
		w := as(t, c, "w1", c.Follower())
		began := time.Now()
		for n := 1; time.Since(began) < 70*time.Minute; n++ {
			if r := w.ok(add("facts/x", "1")); r.Version != uint64(n) {
				t.Fatalf("write %d became version %d", n, r.Version)
			}
			time.Sleep(25 * time.Second)
		}
	})
}

func TestEveryHandoverWorksBesideADeadOrHungVoter(t *testing.T) {
	t.Parallel()
	for _, act := range []string{"step-down", "stop", "remove", "demote"} {
		for outage, fail := range outages() {
			t.Run(act+"/"+outage, func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					c := clustertest.Start(t, clustertest.Options{Nodes: 5})
					old := c.Leader()
					var away int // the voter that raft would pick: the first of its configuration
					for _, id := range c.Running(old).Node().Status().Voters {
						for i := range c.Members {
							if c.Running(i).NodeID() == id {
								away = i
							}
						}
						if away != old {
							break
						}
					}
					asked, name := c.Follower(away), c.Members[old].Name
					op, ctx := operator(t, c, asked)
					fail(c, away)
					began, done := time.Now(), make(chan error, 1)
					go func() {
						var err error
						switch act {
						case "step-down":
							_, err = op.StepDown(ctx, &wirepb.StepDownRequest{})
						case "stop":
							err = c.Stop(old)
						case "remove":
							_, err = op.Remove(ctx, &wirepb.RemoveRequest{Id: name})
						case "demote":
							_, err = op.Demote(ctx, &wirepb.DemoteRequest{Id: name})
						}
						done <- err
					}()
					next := c.Leader(old)
					if took := time.Since(began); took >= 500*time.Millisecond {
						t.Errorf("another node led only after %v", took)
					}
					if err := <-done; err != nil {
						t.Fatal(err)
					}
					as(t, c, "w1", asked).ok(set("results/w1/a", "1"))
					if got := voters(t, c, next); (got == 4) != (act == "remove" || act == "demote") {
						t.Errorf("%d voters are left", got)
					}
				})
			})
		}
	}
}

// T-83 at a twentieth of its size: 2,500 commits instead of 50,000, in entries of up to 16; 80
// entries kept behind a snapshot instead of 10,240; and a link of 100 kB/s instead of 1 MB/s, so
// that the snapshot takes as long. Its second part, a follower with a tail that never committed, is
// TestP4AnInstallThatRepeatsItselfEndsTheProcessAndARestartHeals of node.
func TestT83AFollowerFarBehindASlowLinkCatchesUpWhileWritesGoOn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var said [3]journal
		c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) {
			cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 30, 80, time.Second
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &said[i], Level: hclog.Info})
		}})
		late, leader := c.Follower(), c.Leader()
		had := c.Members[late].Server.Node().Status().LastLog
		c.Kill(late)
		for i := range 5 { // a cut reaches back to the oldest of three snapshots
			fill(t, c, leader, 500*i, 500*(i+1))
			time.Sleep(5 * time.Second)
		}
		if first := c.Members[leader].Server.Node().Status().FirstLog; first <= had {
			t.Fatalf("the log of the leader begins at %d, the follower has %d: it was not truncated", first, had)
		}
		for _, m := range c.Members {
			if m.Index != late {
				c.Net.SetShape(m.Host, c.Members[late].Host, clustertest.Shape{Rate: 100_000})
			}
		}
		stop := make(chan struct{})
		var writing sync.WaitGroup
		w := as(t, c, "w1", leader)
		writing.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				case <-time.After(time.Second):
					w.apply(set(fmt.Sprintf("results/w1/k%d", i%2500), `"`+strings.Repeat("y", 1000)+`"`))
				}
			}
		})
		c.Restart(late)
		began := time.Now()
		c.WaitReady(late)
		took := time.Since(began)
		time.Sleep(10 * time.Second)
		close(stop)
		writing.Wait()
		theSameOnEveryNode(t, c)
		sent := c.Members[leader].Server.Node().Status().SnapshotsSent
		t.Logf("ready after %v, %d snapshots sent", took, sent)
		if took < 10*time.Second || sent == 0 {
			t.Errorf("it was ready after %v, %d snapshots were sent: this shows nothing", took, sent)
		}
		if sent > 3 {
			t.Errorf("%d snapshots were sent", sent)
		}
		if shown := clusterStatus(t, c, late).Nodes; len(shown) != 3 {
			t.Errorf("%d nodes", len(shown))
		} else {
			for _, n := range shown {
				if n.Name == c.Members[leader].Name && n.SnapshotsSent != sent {
					t.Errorf("status shows %d snapshots sent, it were %d", n.SnapshotsSent, sent)
				}
			}
		}
		want := int(took/(5*time.Second)) / 2 // a part of the time is an election, and raft's own steps
		if got := said[leader].count("reading a snapshot to send it"); got < want {
			t.Errorf("the leader said %d times in %v how far it is", got, took)
		}
		if got := said[late].count("writing a snapshot"); got < want {
			t.Errorf("the follower said %d times in %v how far it is", got, took)
		}
	})
}
