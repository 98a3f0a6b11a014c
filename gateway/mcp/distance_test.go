package mcp_test

import (
	"fmt"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

const roundTrip = 400 * time.Millisecond

// moveAway puts all clients a round trip away from the nodes.
func moveAway(c *gatewaytest.Cluster) {
	for _, m := range c.Members {
		c.Net.SetShape(clustertest.Others, m.Host, clustertest.Shape{Delay: roundTrip / 2})
		c.Net.SetShape(m.Host, clustertest.Others, clustertest.Shape{Delay: roundTrip / 2})
	}
}

func manyItems(prefix string, n int) (items []args, keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprint(prefix, i))
		items = append(items, args{"key": keys[i], "text": "t"})
	}
	return items, keys
}

func TestRoundTripsOfEachTool(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		h.call("bb_list", nil, "")
		time.Sleep(time.Second)
		moveAway(c)
		// The node may serve calls that overlap in either order, and one order can save a round trip.
		takes := func(most int, tool string, input args, answer string) string {
			t.Helper()
			began := time.Now()
			got := h.call(tool, input, answer)
			if trips := int(time.Since(began) / roundTrip); trips < 1 || trips > most {
				t.Errorf("%s took %d round trips, want 1 to %d", tool, trips, most)
			}
			return got
		}
		items, keys := manyItems("claims/a", 20)
		takes(2, "bb_post", args{"items": items}, "posted 20")
		takes(2, "bb_post", args{"items": []args{{"key": "claims/z", "text": "t", "needs": keys, "for": "bob"}}}, "posted 1.*not here now")
		for _, item := range items {
			item["priority"] = 5
		}
		takes(3, "bb_post", args{"items": items}, "posted 0")
		takes(1, "bb_read", args{"key": keys[0]}, ".*claims/a0")
		takes(1, "bb_list", nil, ".*claims/a0")
		takes(1, "bb_claims", nil, "20 ready")
		takes(2, "bb_view", nil, "Others")
		lease := takes(1, "bb_claim", args{"key": keys[0]}, granted)
		takes(2, "bb_claims", nil, ".*you hold claims/a0")
		takes(2, "bb_lock", args{"paths": []string{"./a.go"}}, "locked")
		takes(3, "bb_finish", args{"lease": lease, "action": "save", "content": "x"}, "saved")
		takes(1, "bb_finish", args{"lease": lease, "action": "complete", "content": "x"}, "completed")
		takes(2, "bb_read", args{"key": keys[0]}, ".*is done by ann.*Its task was")
		lease = takes(2, "bb_claim", args{"next": "claims/*"}, granted)
		takes(3, "bb_finish", args{"lease": lease, "action": "fail", "content": "x"}, "gave")
		takes(2, "bb_claim", args{"next": "claims/*", "wait": 30}, granted)
		takes(3, "bb_steer", args{"action": "cancel", "keys": keys[19:]}, "cancelled 1")
		takes(6, "bb_steer", args{"action": "cancel", "keys": keys}, "cancelled.*News: You no longer hold") // one asks whether the unchanged keys are items
		takes(3, "bb_claims", args{"keys": keys}, "1 done, 19 cancelled")
		takes(1, "bb_append", args{"key": "facts/a", "content": "x", "summary": "s"}, "facts/a@1 — s$")
		takes(1, "bb_search", args{"query": "x"}, "Hits")
		takes(1, "bb_read", args{"key": "facts/a@1", "trace": true}, ".*cites nothing")
		takes(3, "bb_steer", args{"action": "invalidate", "keys": "facts/a@1", "note": "x"}, "invalidated")
		takes(1, "bb_send", args{"to": []string{"bob"}, "text": "x"}, "sent.*Nobody called bob")
		takes(1, "bb_inbox", nil, "You have no")
		takes(1, "mem_create", args{"path": "/shared_memory/a", "file_text": "x"}, "[^e]")
		takes(1, "mem_view", args{"path": "/shared_memory/a"}, "[^e]")
		takes(1, "phase_define", args{"phase": "p"}, "defined")
		takes(1, "msg_post", args{"content": "x"}, "posted")
		takes(1, hook, args{"hook_event_name": "PostToolBatch"}, silent)
		takes(1, hook, edit("Edit", "a.go"), silent)
		items, _ = manyItems("claims/b", 300)
		takes(12, "bb_post", args{"items": items}, "posted 300") // one of them asks which item the agent holds

		// News that was read beside a call must still be true after it.
		lead := c.Dial("lead").Board("")
		must(lead.Send(t.Context(), client.Letter{To: []string{"ann"}, Text: "hello"}))
		takes(2, "bb_list", args{"limit": 1}, ".*News: You have 1 unread")
		takes(3, "bb_inbox", nil, ".*hello.*with reply_to.$")
		must(lead.Retry(t.Context(), client.Selection{Keys: keys[:1], Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE}}, client.RetryOptions{}))
		takes(3, "bb_claim", args{"key": keys[0]}, "claimed.*sent back by lead.*with the lease.$")
	})
}

func TestAFarBridgeToAWideClusterGetsWholeAnswers(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		lead := c.Dial("lead").Board("")
		must(lead.Set(t.Context(), "plan", []byte("1"), client.SetOptions{}))
		near, _ := startBridge(t, c, "")
		moveAway(c)
		for _, from := range c.Members {
			for _, to := range c.Members {
				c.Net.SetShape(from.Host, to.Host, clustertest.Shape{Delay: roundTrip / 2})
			}
		}
		time.Sleep(10 * time.Second) // the nodes adapt their timeouts
		bridge := bridgeTo(c, "")
		bridge.Client.Endpoints = []string{c.Addr(c.Follower())}
		h, stop := serveBridge(t, bridge)
		if got, want := h.InitializeResult().Instructions, near.InitializeResult().Instructions; got != want {
			t.Errorf("the instructions are %s, want %s", got, want)
		}
		turn := args{"hook_event_name": "PostToolBatch"}
		h.call(hook, turn, ".*The plan has changed")
		h.call(hook, turn, silent)
		near.call(hook, turn, silent) // the board has stored the position

		// The loss of an item that the agent holds again is no news.
		h.call("bb_claim", args{"key": "claims/a"}, granted)
		must(lead.ForceRelease(t.Context(), "claims/a", "stuck"))
		h.call("bb_claim", args{"key": "claims/a", "ttl": 3}, "claimed.*with the lease.$")
		_, keys := manyItems("claims/b", 16)
		h.call("bb_claim", args{"keys": keys, "wait": 5}, granted)
		h.call("bb_lock", args{"paths": []string{"./a.go"}}, "locked")
		near.call(hook, edit("Edit", "a.go"), denied)
		time.Sleep(10 * time.Second)
		h.call("bb_claims", nil, "0 ready, 17 held")
		stop()
		near.call("bb_claims", nil, `\d+ ready, 0 held`)
	})
}
