package mcp_test

import (
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestTheBridgeRenewsReportsAndGivesBackLocks(t *testing.T) {
	t.Parallel()
	for _, agent := range []string{"", "ann"} {
		gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
			h, stop := startBridge(t, c, agent)
			other, _ := startBridge(t, c, "")
			h.call("bb_lock", args{"paths": []string{"/a", "/b", "/c/d"}}, "locked 3")
			h.call("bb_lock", args{"paths": []string{"/c"}, "unlock": true}, "unlocked 1")
			h.call("bb_claim", args{"next": "claims/*"}, "timeout.*You still have files locked")
			h.call("bb_claim", args{"key": "claims/a"}, granted)
			h.call("bb_lock", args{"paths": []string{"/e"}}, "locked 1 path until")
			time.Sleep(3 * time.Minute)
			other.call("bb_lock", args{"paths": []string{"/a"}}, "error: held")
			must(c.Dial("lead").Board("").Unlock(t.Context(), []string{"/b"}, client.UnlockOptions{Force: true}))
			h.call("bb_list", nil, ".*News: You lost 1 lock:")
			stop()
			other.call("bb_lock", args{"paths": []string{"/a", "/e"}}, "locked 2")
		})
	}
}

func TestABridgeIsThereFromItsFirstCallAndAgainAfterAnOutage(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		lead := c.Dial("lead").Board("")
		enqueue(t, c, &boardpb.Item{Key: "claims/a"})
		h, _ := startBridge(t, c, "")
		wantStatus := func(want string) {
			t.Helper()
			time.Sleep(2 * time.Minute)
			who, _, err := lead.Who(t.Context(), 0, client.ReadOptions{})
			got := ""
			for _, row := range must(who, err).Rows {
				if row.Name == "ann" {
					got = row.Status
				}
			}
			if got != want {
				t.Errorf("ann is %q, want %q", got, want)
			}
		}
		wantStatus("")
		h.call("bb_list", nil, "")
		wantStatus("idle")
		c.Net.SetDown("client", true)
		time.Sleep(2 * time.Minute)
		c.Net.SetDown("client", false)
		wantStatus("gone")
		h.call("bb_list", nil, "")
		wantStatus("idle")
	})
}
