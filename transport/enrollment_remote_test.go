//go:build medium || long

package transport_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	"raftboard/transport/invite"
	wirepb "raftboard/transport/pb"
)

// beforeDial lets a test delay or fail the connections that a node makes.
func beforeDial(cfg *transport.Config, before func(ctx context.Context, addr string) error) {
	dial := cfg.Network.Dial
	cfg.Network.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if err := before(ctx, addr); err != nil {
			return nil, err
		}
		return dial(ctx, addr)
	}
}

func startJoiner(t *testing.T, c *clustertest.Cluster) int {
	m, err := c.NewMember("late")
	if err != nil {
		t.Fatal(err)
	}
	c.Restart(m.Index)
	return m.Index
}

func TestANodeBehindNATIsToldWhatToAdvertise(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		via, private := "", "10.0.0.4:8970"
		c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) {
			if i == 3 {
				cfg.Join, cfg.AdvertiseGRPC = []string{via}, private
			}
		}})
		if _, err := c.NewMember("n4"); err != nil {
			t.Fatal(err)
		}
		for _, via = range []string{c.Addr(c.Leader()), c.Addr(c.Follower())} {
			c.Restart(3)
			time.Sleep(time.Second)
			refusedWith(t, c.Running(3).Ready(), "restart it with --advertise "+c.Members[3].Host)
			c.Kill(3)
		}
		if s := clusterStatus(t, c, 0); len(s.Nodes) != 3 {
			t.Errorf("the refused node is a member: %v", s.Nodes)
		}
		private = ""
		c.Restart(3)
		c.WaitReady(3)
	})
}

func TestANodeJoinsOnceBothOfItsPortsCanBeReached(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var closed atomic.Value
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
			beforeDial(cfg, func(_ context.Context, addr string) error {
				if addr == closed.Load() {
					return errors.New("no such host")
				}
				return nil
			})
		}})
		closed.Store("127.0.1.2:8970")
		late := startJoiner(t, c)
		time.Sleep(time.Second)
		refusedWith(t, c.Running(late).Ready(), "cannot reach the gRPC port")
		closed.Store("127.0.1.2:8971")
		time.Sleep(time.Second)
		refusedWith(t, c.Running(late).Ready(), "cannot reach the Raft port")
		closed.Store("")
		c.WaitReady(late)
	})
}

func TestAMemberWithOtherTimingUpdatesItsRecord(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		changed := -1
		c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) {
			if i == changed {
				cfg.Version, cfg.Timing.Heartbeat = "next", 3*time.Second
			}
		}})
		changed = c.Follower()
		c.Kill(changed)
		c.Restart(changed)
		c.Eventually("the record has the new version", func() bool {
			return slices.ContainsFunc(c.Running(changed).Node().View().Cluster().Nodes, func(n *boardpb.Node) bool { return n.Version == "next" })
		})
	})
}

func TestFarNodesEnrollAndKeepTheirIDsAlthoughConnectingIsSlow(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		far := clustertest.Shape{Delay: 200 * time.Millisecond}
		e := foundEnrolled(t, 1, func(cfg *transport.Config) {
			beforeDial(cfg, func(ctx context.Context, _ string) error { return concurrent.Sleep(ctx, time.Second) })
		})
		for i := range 3 {
			linkNodes(e.Cluster, i, (i+1)%3, far)
		}
		text := e.joinString(0, 0).Text
		e.mustJoin(1, text)
		e.mustJoin(2, text)
		for i := range 3 {
			e.awaitVoters(i, 3)
		}
		e.Net.Break(e.Members[1].Host, e.Members[2].Host)
		time.Sleep(time.Millisecond)
		s, err := e.local(1).Cluster().Status(t.Context(), false)
		if err != nil || s.Health != "healthy" || s.CanLose != 1 || len(s.Warnings) > 0 {
			t.Errorf("over a new connection, the status is %v, %v", s, err)
		}
		twin := e.Copy(2).Index
		for i := range 3 {
			linkNodes(e.Cluster, i, twin, far)
		}
		refusedWith(t, e.TryRestart(twin), "another process with this node's id")
	})
}

func TestStatusShowsHowFarAJoiningNodeHasCaughtUp(t *testing.T) {
	t.Parallel()
	for from, join := range map[string]struct {
		rate     int
		after    time.Duration
		progress string
	}{
		"snapshot": {128 << 10, 72 * time.Second, `received [1-9]\d % of a snapshot of \d`}, // a backup complains after a minute
		"log":      {1 << 20, 6 * time.Second, `entry \d+ of \d+ \([1-9]\d %\)`},
	} {
		t.Run(from, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(i int, cfg *transport.Config) {
					if i == 1 {
						cfg.Nonvoter, cfg.Backups = true, transport.Backups{Every: time.Hour, Keep: 1}
					} else if from == "snapshot" {
						cfg.TrailingLogs = 1
					}
				}})
				ann, noise := as(t, c, "ann", 0), make([]byte, 25<<10)
				for i := range 220 {
					_, _ = rand.Read(noise) // it never fails
					ann.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_Append{Append: &boardpb.Append{
						Key: fmt.Sprint("facts/k", i), Value: fmt.Appendf(nil, `"%x"`, noise)}}})
				}
				snapshot, _, _, err := c.Running(0).Node().Snapshot(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				_ = snapshot.Close() // only the shortened log matters
				c.Net.AddNode("127.0.1.2")
				c.Net.SetShape(c.Members[0].Host, "127.0.1.2", clustertest.Shape{Rate: join.rate})
				late := startJoiner(t, c)
				time.Sleep(join.after)
				for at := range 2 {
					s := clusterStatus(t, c, at)
					if row := rowOf(s, "late"); !regexp.MustCompile(join.progress).MatchString(row.GetNote()) || s.Voters != 1 || len(s.Warnings) > 0 {
						t.Errorf("node %d counts %d voters, notes %q and warns %q", at, s.Voters, row.GetNote(), s.Warnings)
					}
				}
				c.WaitReady(late)
			})
		})
	}
}

func rowOf(s *wirepb.StatusResponse, name string) *wirepb.NodeState {
	return s.Nodes[slices.IndexFunc(s.Nodes, func(n *wirepb.NodeState) bool { return n.Name == name })]
}

func TestAnAddressIsComparedWithTheCertificatesOfAllNodes(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		e := foundEnrolled(t, 2, func(cfg *transport.Config) { cfg.Enrollment.CertHosts = []string{cfg.Name + ".example"} })
		hosts, err := invite.Uncertified(t.Context(), strings.Fields("n1.example:1 n2.example:1 other.example:1 other.example:2"), e.Addrs(), e.Dial)
		if err != nil || !slices.Equal(hosts, []string{"other.example"}) {
			t.Errorf("got %v, %v", hosts, err)
		}
	})
}
