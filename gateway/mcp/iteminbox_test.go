package mcp_test

import (
	"sync"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestAMessageToAnItemReachesItsAttemptsAndNoOtherAgentOfTheName(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		enqueue(t, c, &boardpb.Item{Key: "claims/A"}, &boardpb.Item{Key: "claims/b"})
		send := func(letter client.Letter) { must(c.Dial("lead").Board("").Send(t.Context(), letter)) }
		held := claimAsWorker(t, c, "claims/A")
		a, _ := serveBridge(t, bridgeFor(c, held))
		b, _ := serveBridge(t, bridgeFor(c, claimAsWorker(t, c, "claims/b")))
		a.call("bb_inbox", nil, "You have no new")
		b.call("bb_inbox", nil, "You have no new")
		var waits sync.WaitGroup
		waits.Go(func() { a.call("bb_inbox", args{"wait": 30}, `.*use the mirror.*reply_to\.$`) })
		waits.Go(func() { b.call("bb_inbox", args{"wait": 30}, `timeout: no message[^\n]*$`) })
		time.Sleep(time.Second)
		send(client.Letter{To: []string{"claims/A"}, Text: "use the mirror"})
		waits.Wait()
		a.call("bb_send", args{"to": "human", "text": "May I?"}, "sent message 2")
		must(held.GiveBack(t.Context()))
		send(client.Letter{ReplyTo: 2, Person: true, Text: "Yes."})
		b.call("bb_inbox", nil, `You have no new[^\n]*$`)
		b.call("bb_send", args{"to": "all", "text": "rebase"}, "sent message 4$")

		// A session that claims by itself gets them too, although its name has read a later message.
		bridge := bridgeTo(c, "")
		bridge.Client.User = "bob"
		next, _ := serveBridge(t, bridge)
		next.call("bb_inbox", nil, `.*rebase`)
		time.Sleep(time.Second)
		next.call("bb_claim", args{"next": "claims/*"}, `claimed claims/A`)
		next.call("bb_claims", nil, `.*News: [^\n]*2 `)
		next.call("bb_inbox", nil, `.*use the mirror.*This answers.*May I.*Yes\.`)
		next.call("bb_inbox", nil, `You have no new[^\n]*$`)
	})
}

func TestALeadIsToldOfOutdatedItemsAndRedoesThem(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		lead, _ := startBridge(t, c, "")
		lead.call("bb_post", args{"items": []args{{"key": "claims/a", "text": "t"}, {"key": "claims/b", "text": "t", "needs": []string{"claims/a"}}}}, "posted")
		must(claimAsWorker(t, c, "claims/a").Complete(t.Context(), []byte("1"), ""))
		running := claimAsWorker(t, c, "claims/b").Context()
		lead.call("bb_steer", args{"action": "retry", "keys": "claims/a"}, `sent 1 item.*1 dependent outdated: claims/b\.`)
		lead.call("bb_steer", args{"action": "retry", "keys": "claims/a", "dependents": true, "status": "parked"}, `.*sent back 1 dependent.*ended 1 lease`)
		if time.Sleep(2 * time.Second); running.Err() == nil {
			t.Error("the job of the dependent goes on")
		}
	})
}
