package transport_test

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// The caller repeats nothing by itself.
func TestCallsWaitForAChangeOfManyItemsAndSeeAllOfIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const items = 24 * state.MaxEnqueue
		w := as(t, clustertest.Start(t, clustertest.Options{Nodes: 1}), "w1", 0)
		for first := 0; first < items; first += state.MaxEnqueue {
			op := &boardpb.Enqueue{}
			for i := range state.MaxEnqueue {
				op.Items = append(op.Items, &boardpb.Item{Key: fmt.Sprintf("claims/%05d", first+i), Value: []byte("1")})
			}
			w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_Enqueue{Enqueue: op}})
		}
		loop := w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "n"}}}).Loop
		beginDelay := func(ms int64) {
			edit := &boardpb.EditItems{Items: &boardpb.Selection{Pattern: "claims/*"}, DelayMs: &ms}
			w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_EditItems{EditItems: edit}})
		}

		beginDelay(60_000)
		w.ok(set("claims/0-new", "1")) // the edit has passed this key, and it is the last in the queue
		if got := w.ok(&boardpb.Command{Board: "default", Loop: loop, Seq: 1,
			Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}); got.Key != "claims/0-new" {
			t.Errorf("a claim got %s, which the edit delays", got.Key)
		}

		beginDelay(0)
		queue := w.read(&wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Queue{Queue: &wirepb.QueueQuery{Pattern: "claims/*"}}})
		if got := queue.GetQueue().GetCounts(); got.GetReady() != items {
			t.Errorf("a read shows %v", got)
		}
	})
}
