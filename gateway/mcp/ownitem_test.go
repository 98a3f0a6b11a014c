package mcp_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/gateway/lease"
	"raftboard/gateway/mcp"
	"raftboard/transport/clustertest"
)

// bridgeFor is the bridge of an agent that a worker has started.
func bridgeFor(c *gatewaytest.Cluster, held *client.Lease) mcp.Bridge {
	b := bridgeTo(c, "")
	b.Item = &lease.Handle{Incarnation: held.Loop().Board().Incarnation(), Loop: held.Loop().ID(), Key: held.Key(), Generation: held.Generation()}
	return b
}

func enqueue(t *testing.T, c *gatewaytest.Cluster, items ...*boardpb.Item) {
	for _, item := range items {
		item.Value = fmt.Appendf(nil, `"input of %s"`, item.Key)
	}
	must(c.Dial("lead").Board("").Enqueue(t.Context(), &boardpb.Enqueue{Items: items}))
}

func claimAsWorker(t *testing.T, c *gatewaytest.Cluster, key string) *client.Lease {
	loop := must(c.Dial("ann").Board("").OpenLoop(t.Context(), client.LoopOptions{}))
	held, _, err := loop.Claim(t.Context(), key, client.ClaimOptions{})
	return must(held, err)
}

func TestABridgeUnderAWorkerServesThatItemAlone(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		enqueue(t, c, &boardpb.Item{Key: "claims/first"}, &boardpb.Item{Key: "claims/a", Needs: []string{"claims/first"}}, &boardpb.Item{Key: "claims/b"})
		must(claimAsWorker(t, c, "claims/first").Complete(t.Context(), []byte("1"), ""))
		must(claimAsWorker(t, c, "claims/a").Complete(t.Context(), []byte("2"), ""))
		must(c.Dial("lead").Board("").Retry(t.Context(), client.Selection{Pattern: "claims/a",
			Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE}}, client.RetryOptions{Note: "add tests"}))
		bridge := bridgeFor(c, claimAsWorker(t, c, "claims/a"))

		h, stop := serveBridge(t, bridge)
		wantText(t, h.InitializeResult().Instructions, `^[^\n]*one work item, claims/a[^\n]*bb_finish\.\nlease: `+bridge.Item.String())
		h.call("bb_claim", args{"next": "claims/*"}, `claimed claims/a \(generation 2, attempt 1,.*input of claims/a.*sent back by lead\n  add tests\n`+
			`earlier result by ann, for bb_read: claims/a@2\nneeded claims/first, result: claims/first@2`)
		h.call("bb_claim", args{"key": "claims/b"}, `error: bad_request.*started for claims/a`)
		h.call("phase_define", args{"phase": "p"}, "defined")
		h.call("phase_lock", args{"phase": "p", "ttl": 3}, "locked")
		time.Sleep(time.Minute)
		other, _ := startBridge(t, c, "")
		other.call("phase_lock", args{"phase": "p"}, "error: held")
		stop()
		other.call("phase_lock", args{"phase": "p"}, "locked")

		h, _ = serveBridge(t, bridge) // the lease and the loop have outlived the first bridge
		h.call("bb_finish", args{"lease": h.call("bb_claim", nil, granted), "action": "complete", "content": "x"}, `completed claims/a.*only item`)
		h.call("bb_claim", args{"next": "claims/*"}, `No more work for you.*completed`)
		other.call("bb_claims", nil, "1 ready, 0 held")
	})
}

func TestABridgeSaysThatTheLeaseItWasGivenIsStaleOrForeign(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		held := claimAsWorker(t, c, "claims/a")
		for want, change := range map[string]func(*mcp.Bridge){
			"belongs to ann, and you are bob": func(b *mcp.Bridge) { b.Client.As = "bob" },
			"is unknown on this board":        func(b *mcp.Bridge) { b.Item.Loop = "l-0123456789abcdef" },
		} {
			bridge := bridgeFor(c, held)
			change(&bridge)
			h, _ := serveBridge(t, bridge)
			h.call("bb_claim", nil, `error: no_lease.*`+want+`.*RAFTBOARD_LEASE`)
		}
		h, _ := serveBridge(t, bridgeFor(c, held))
		must(c.Dial("lead").Board("").ForceRelease(t.Context(), "claims/a", "stuck"))
		h.call("bb_claim", args{"key": "claims/a"}, `error: no_lease.*has ended \(forced\)`)
		h.call("bb_claims", nil, `\d+ ready, 0 held`)
	})
}

func TestAWorkerCountsWhatItsAgentsDidOnce(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		want := map[string]string{"complete": "done", "fail": "failed parked", "release": "given back parked", "park": "parked"}
		for action := range want {
			enqueue(t, c, &boardpb.Item{Key: "claims/" + action})
		}
		got, loops := map[string]string{}, map[string]bool{}
		opts := client.WorkOptions{Pattern: "claims/*", UntilEmpty: true, MaxAttempts: 2, LoopPerItem: true, OnError: func(err error) { t.Error(err) },
			OnItem: func(at client.Attempt) {
				action := strings.TrimPrefix(at.Key, "claims/")
				got[action] = strings.TrimSpace(got[action] + " " + string(at.Outcome))
			}}
		_ = c.Dial("ann").Board("").Work(t.Context(), opts, func(_ context.Context, held *client.Lease) (client.Done, error) {
			loops[held.Loop().ID()] = true
			bridge := bridgeFor(c, held)
			h, stop := serveBridge(t, bridge)
			defer stop()
			input := args{"lease": bridge.Item.String(), "action": strings.TrimPrefix(held.Key(), "claims/"), "content": "why"}
			if input["action"] == "release" {
				delete(input, "content")
			}
			h.call("bb_finish", input, `.*only item`)
			if _, ended := held.EndedElsewhere(t.Context()); !ended {
				t.Errorf("%s has not ended", held.Key())
			}
			return client.Done{}, client.Permanent(context.Canceled)
		})
		if fmt.Sprint(got) != fmt.Sprint(want) || len(loops) != 6 {
			t.Errorf("the attempts were %v, in %d loops", got, len(loops))
		}
	})
}

func TestAnAgentWithOneItemIsNotToldToRedoAnother(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		enqueue(t, c, &boardpb.Item{Key: "claims/a"}, &boardpb.Item{Key: "claims/b"})
		must(claimAsWorker(t, c, "claims/a").Complete(t.Context(), []byte("1"), ""))
		h, _ := serveBridge(t, bridgeFor(c, claimAsWorker(t, c, "claims/b")))
		h.call("bb_claim", nil, "claimed claims/b")
		must(c.Dial("lead").Board("").Retry(t.Context(), client.Selection{Pattern: "claims/a",
			Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE}}, client.RetryOptions{}))
		h.call("bb_claim", nil, `claimed .*take no other item\.$`)
	})
}
