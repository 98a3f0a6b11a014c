//go:build medium || long

package transport_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// loggedCluster has three nodes that share one log. news returns what they logged since its last call.
func loggedCluster(t *testing.T, configure func(*transport.Config)) (c *clustertest.Cluster, news func() string) {
	var log journal
	c = clustertest.Start(t, clustertest.Options{Configure: func(_ int, cfg *transport.Config) {
		cfg.Logger = hclog.New(&hclog.LoggerOptions{Name: cfg.Name, Output: &log})
		configure(cfg)
	}})
	read := len(log.all())
	return c, func() string {
		text := log.all()[read:]
		read += len(text)
		return text
	}
}

func wantInLog(t *testing.T, log, text string, times int) {
	t.Helper()
	if got := strings.Count(log, text); got != times {
		t.Errorf("the log has %q %d times, want %d:\n%s", text, got, times, log)
	}
}

func TestAnOutageIsLoggedWhenItBeginsOnceAMinuteAndWhenItEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c, news := loggedCluster(t, func(*transport.Config) {})
		after := func(d time.Duration) string {
			time.Sleep(d)
			log := news()
			wantInLog(t, log, "[ERROR]", 0)
			return log
		}
		first := c.Follower()
		second, name := c.Follower(first), c.Members[first].Name
		c.Kill(first)
		wantInLog(t, after(30*time.Second), "does not answer: node="+name, 1)
		wantInLog(t, after(time.Minute), "\n", 1)
		c.Restart(first)
		wantInLog(t, after(2*time.Second), "answers again: node="+name, 1)
		c.Kill(first, second)
		wantInLog(t, after(30*time.Second), "does not answer", 2)
		wantInLog(t, after(time.Minute), "\n", 3) // one for each member, and one for the elections
	})
}

func TestACleanStopLogsNoError(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c, news := loggedCluster(t, func(*transport.Config) {})
		leader := c.Leader()
		for i := range 3 {
			if err := c.Stop((leader + i) % 3); err != nil {
				t.Fatal(err)
			}
		}
		log := news()
		wantInLog(t, log, "[ERROR]", 0)
		wantInLog(t, log, "failed to decode", 0)
	})
}

func TestANodeAtADeadOnesAddressDoesNotAnswerInItsPlace(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c, news := loggedCluster(t, func(*transport.Config) {})
		leader, replaced := c.Leader(), c.Follower()
		dead := c.Running(replaced).NodeID()
		c.Kill(replaced)
		c.Wipe(replaced)
		c.Members[replaced].Name = "n4"
		c.Restart(replaced)
		c.WaitReady()
		time.Sleep(10 * time.Second)
		for call, err := range c.Running(leader).CallPeer(t.Context(), dead) {
			if err == nil || !strings.Contains(err.Error(), "another node answers at its address: n4") {
				t.Errorf("%s for the dead node: %v", call, err)
			}
		}
		if err := c.Running(leader).CallPeer(t.Context(), c.Running(replaced).NodeID())["digest"]; err != nil {
			t.Errorf("digest for the new node: %v", err)
		}
		news()
		time.Sleep(time.Minute)
		wantInLog(t, news(), "rejected a connection", 1)
	})
}

func TestStatusWarnsOfASurplusVoterAndOfTwoVoters(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c, news := loggedCluster(t, func(cfg *transport.Config) { cfg.BootstrapExpect = 3 })
		late := c.Add("n4").Index
		c.Eventually("n4 has a vote", func() bool { return voters(t, c, late) == 4 })
		wantInLog(t, news(), "the cluster already exists", 1)
		op, ctx := operator(t, c, late)
		for i, want := range []string{"node n4 joined with --bootstrap-expect 3, but is one of 4 voters", "", "only 2 voters", ""} {
			if i > 0 {
				if _, err := op.Demote(ctx, &wirepb.DemoteRequest{Id: c.Members[i-1].Name}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
			if got := strings.Join(clusterStatus(t, c, 0).Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("with %d voters the warnings are %q, want %q", 4-i, got, want)
			}
		}
	})
}

func TestAStopDoesNotWaitForRaftsCallsToAHungMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c, news := loggedCluster(t, func(*transport.Config) {})
		leader := c.Leader()
		c.Isolate(c.Follower())
		time.Sleep(time.Second)
		news()
		began := time.Now()
		noError(t, c.Stop(leader))
		if took := time.Since(began); took > 7*time.Second { // gRPC gives the member 6 s to finish its calls
			t.Errorf("the stop took %v", took)
		}
		log := news()
		wantInLog(t, log, "[ERROR]", 0)
		wantInLog(t, log, "closed pipe", 0)
	})
}

func TestStatusTellsANodeThatStartsFromOneThatLostItsData(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var slowDisk atomic.Bool
		opened := make(chan struct{})
		c, _ := loggedCluster(t, func(cfg *transport.Config) {
			open := cfg.OpenStores
			cfg.OpenStores = func(d *node.Dir, logger hclog.Logger) (node.Stores, error) {
				if slowDisk.Load() {
					<-opened
				}
				return open(d, logger)
			}
		})
		leader, away := c.Leader(), c.Follower()
		awaitNote := func(text string) {
			c.Eventually(text, func() bool { return strings.Contains(clusterStatus(t, c, leader).Nodes[away].Note, text) })
		}
		c.Kill(away)
		slowDisk.Store(true)
		started := make(chan error, 1)
		go func() { started <- c.TryRestart(away) }()
		awaitNote("this node is starting")
		close(opened)
		noError(t, <-started)

		c.Kill(away)
		c.Wipe(away)
		c.Restart(away)
		awaitNote("an empty data directory")
	})
}

func TestTheLogSaysWhoActedOnWhichNode(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c, news := loggedCluster(t, func(*transport.Config) {})
		next := c.Follower()
		op, ctx := operator(t, c, c.Leader())
		name := c.Members[next].Name
		_, err := op.StepDown(ctx, &wirepb.StepDownRequest{To: name})
		noError(t, err)
		wantInLog(t, news(), "Cluster/StepDown node="+name+" by=", 1)
		op, ctx = operator(t, c, c.Leader())
		name = c.Members[c.Follower()].Name
		_, err = op.Remove(ctx, &wirepb.RemoveRequest{Id: name})
		noError(t, err)
		wantInLog(t, news(), "Cluster/Remove node="+name+" by=", 1)
	})
}
