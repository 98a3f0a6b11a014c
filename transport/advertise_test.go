package transport_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func TestAnAddressThatOtherNodesCannotDialIsRefused(t *testing.T) {
	for _, c := range []struct {
		listen, advertise string
		refused           bool
	}{
		{":1", "", true}, {"0.0.0.0:1", "", true}, {"[::]:1", "", true},
		{"n1:1", "0.0.0.0:1", true}, {":1", "n1", true}, {":1", "[n1:1]:1", true},
		{":1", "n1:1", false}, {"n1:1", "", false}, {":1", "[fe80::1%eth0]:1", false},
	} {
		onGRPC := transport.DefaultConfig()
		onGRPC.Name, onGRPC.DataDir, onGRPC.Join = "n1", "data", []string{"n2:1"}
		onGRPC.Auth, onGRPC.UnsafeNoAuthOnNetwork = transport.AuthOff, true
		onRaft := onGRPC
		onGRPC.GRPCAddr, onGRPC.AdvertiseGRPC = c.listen, c.advertise
		onRaft.RaftAddr, onRaft.AdvertiseRaft = c.listen, c.advertise
		for _, err := range []error{onGRPC.Validate(), onRaft.Validate()} {
			if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "--advertise") {
				t.Errorf("%+v: got %v", c, err)
			}
		}
	}
}

func TestAResumedFoundingChecksWhoAnswersAndUsesTodaysAddresses(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Later: true})
		// The founder wrote down that everybody is at its own address.
		var dirs []*node.Dir
		var members []*boardpb.Node
		for _, m := range c.Members {
			dir, err := node.OpenDir(m.Dir, node.Want{NodeName: m.Name})
			noError(t, err)
			dirs = append(dirs, dir)
			members = append(members, &boardpb.Node{Id: dir.Identity().NodeID, Name: m.Name, MaxLevel: boardpb.MaxLevel,
				GrpcAddr: c.Addr(0), RaftAddr: c.Members[0].Host + ":8971"})
		}
		noError(t, dirs[0].AcceptIntent(node.NewIntent("cluster", "test", members)))
		for _, dir := range dirs {
			noError(t, dir.Close())
		}
		c.Restart(0)
		time.Sleep(5 * time.Second)
		if c.Running(0).Node() != nil {
			t.Fatal("the founder counted its own answers")
		}
		c.Restart(1)
		c.Restart(2)
		c.WaitReady()
		c.Eventually("the cluster records today's addresses", func() bool {
			var addrs []string
			for _, n := range c.Running(0).Node().View().Cluster().Nodes {
				addrs = append(addrs, n.GrpcAddr)
			}
			slices.Sort(addrs)
			return slices.Equal(addrs, c.Addrs())
		})
		c.Kill(0)
		as(t, c, "w1", c.Leader(0)).ok(add("facts/x", "1"))
	})
}
