package transport_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// startAtLevel3 starts two nodes of a cluster whose three founders allowed only level 3. The third never comes back.
func startAtLevel3(t *testing.T, configure func(int, *transport.Config)) *clustertest.Cluster {
	c := clustertest.Start(t, clustertest.Options{Later: true, Configure: configure})
	var dirs []*node.Dir
	var members []*boardpb.Node
	for i, m := range c.Members {
		dir, err := node.OpenDir(m.Dir, node.Want{NodeName: m.Name})
		noError(t, err)
		dirs = append(dirs, dir)
		members = append(members, &boardpb.Node{Id: dir.Identity().NodeID, Name: m.Name, MaxLevel: state.Level3, GrpcAddr: c.Addr(i), RaftAddr: m.Host + ":8971"})
	}
	for _, dir := range dirs {
		noError(t, errors.Join(dir.AcceptIntent(node.NewIntent("cluster", "test", members)), dir.SetCluster("cluster", "test"), dir.Close()))
	}
	c.Restart(0)
	c.Restart(1)
	time.Sleep(20 * time.Second)
	return c
}

func TestAnOldClusterServesNoBoardUntilItsLostNodeIsRemoved(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var reached atomic.Uint32
		c := startAtLevel3(t, func(i int, cfg *transport.Config) {
			cfg.Trace = func(r fsm.TraceRecord) {
				if level := r.Command.GetLevel().GetLevel(); i == 0 && level > 0 && level > max(reached.Swap(level), 1)+1 {
					t.Errorf("entry %d skips a level on its way to %d", r.Index, level)
				}
			}
		})
		lost := c.Members[2].Name
		want := "the cluster is at feature level 3, and serves no board until it has risen to level 6; it waits for " + lost
		for i := range 2 {
			op, ctx := operator(t, c, i)
			b := wirepb.NewBoardClient(c.Conn("client", i))
			read := func(consistency wirepb.Consistency) error {
				_, err := b.Read(ctx, &wirepb.ReadRequest{Board: "default", Consistency: consistency, Query: &wirepb.ReadRequest_Describe{Describe: &wirepb.DescribeQuery{}}})
				return err
			}
			errs := map[string]error{"read": read(0), "stale read": read(wirepb.Consistency_CONSISTENCY_STALE)}
			_, errs["write"] = b.Apply(ctx, &wirepb.ApplyRequest{Command: set("claims/a", "1")})
			_, errs["watch"] = receiveAll(b.Watch(ctx, &wirepb.WatchRequest{Board: "default", Patterns: []string{"**"}, Start: &wirepb.WatchRequest_FromRev{FromRev: 1}}))
			_, errs["export"] = receiveAll(b.Export(ctx, &wirepb.ExportRequest{Board: "default"}))
			_, errs["demote"] = op.Demote(ctx, &wirepb.DemoteRequest{Id: lost})
			_, errs["settings"] = op.Settings(ctx, &wirepb.SettingsRequest{GraceMs: new(int64(1000))})
			for what, err := range errs {
				if r := detail(t, err); r.Code != boardpb.Code_CODE_NOT_ACTIVE || r.Message != want || !strings.Contains(r.Hint, "raftboard node remove "+lost) {
					t.Errorf("node %d answers a %s with %v", i, what, r)
				}
			}
			conn, err := client.Dial(client.Config{Endpoints: []string{c.Addr(i)}, As: "op", Dialer: c.Dial})
			noError(t, err)
			if _, _, err := conn.Board("default").Describe(ctx, client.ReadOptions{}); !errors.Is(err, client.ErrNotActive) {
				t.Errorf("a session of node %d gives %v", i, err)
			}
			noError(t, conn.Close())
			_, err = receiveAll(op.Snapshot(ctx, &wirepb.SnapshotRequest{}))
			noError(t, err)
			if warnings := strings.Join(clusterStatus(t, c, i).Warnings, "\n"); !strings.Contains(warnings, want) {
				t.Errorf("the status of node %d warns: %s", i, warnings)
			}
		}
		op, ctx := operator(t, c, 0)
		_, err := op.Remove(ctx, &wirepb.RemoveRequest{Id: lost})
		noError(t, err)
		as(t, c, "w1", 1).ok(set("claims/a", "1")) // it waits for the rise
		(&heldCluster{Cluster: c, t: t}).settlesAt(fsm.MaxLevel)
	})
}

func TestANodeThatIsHeldTooLowWritesNothing(t *testing.T) {
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.BootstrapExpect, cfg.Auth = "n1", filepath.Join(t.TempDir(), "data"), 1, transport.AuthOff
	cfg.MaxFeatureLevel = state.Level5
	_, err := transport.Start(t.Context(), cfg)
	if wrong, _ := errors.AsType[*transport.ConfigError](err); wrong == nil || wrong.Setting != "max-feature-level" {
		t.Fatalf("the start gives %v", err)
	}
	if _, err := os.Stat(cfg.DataDir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the data directory: %v", err)
	}
}

func TestAPeerOfAnOldLevelIsRefused(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		old := &boardpb.Node{Id: "old", Name: "n9", RaftAddr: "127.0.1.9:1", GrpcAddr: "127.0.1.9:2", MaxLevel: state.Level5}
		hello, err := wirepb.NewPeerClient(c.Conn("client", 0)).Hello(t.Context(), &wirepb.HelloRequest{Node: old})
		if err != nil || !strings.Contains(hello.Refused, "node n9 allows only feature level 5") {
			t.Errorf("the answer is %v, %v", hello, err)
		}
	})
}
