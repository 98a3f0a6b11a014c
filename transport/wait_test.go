package transport_test

import (
	"context"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// A node that holds the call of a claim hears what becomes of it from what it applies. Where a
// snapshot takes the place of the entries, the grant is in none of them: the node asks.
func TestLS16AHeldCallIsAnsweredAfterASnapshotSkippedItsGrant(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Configure: func(_ int, cfg *transport.Config) {
			cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 20, 10, time.Second
		}})
		late, leader := c.Follower(), c.Leader()
		first, second := as(t, c, "w1", leader), as(t, c, "w2", late)
		one := first.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "w1"}}}).Loop
		two := second.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "w2", TtlMs: 600_000}}}).Loop
		claim := claimOf("claims/x", 60_000)
		claim.Loop, claim.Seq = one, 1
		first.ok(claim)

		var cancel context.CancelFunc
		second.ctx, cancel = context.WithTimeout(second.ctx, 5*time.Minute)
		defer cancel()
		answer := make(chan *boardpb.Result, 1)
		go func() {
			claim := claimOf("claims/x", 60_000)
			claim.Loop, claim.Seq, claim.GetClaim().WaitMs = two, 1, 300_000
			answer <- second.apply(claim)
		}()
		time.Sleep(time.Second)
		c.Isolate(late)
		had := c.Members[late].Server.Node().Status().LastLog
		first.ok(&boardpb.Command{Board: "default", Loop: one, Seq: 2, Op: &boardpb.Command_Release{
			Release: &boardpb.Release{Key: "claims/x", Generation: 1}}})
		for i := range 5 { // a cut reaches back to the oldest of three snapshots
			fill(t, c, leader, 200*i, 200*(i+1))
			time.Sleep(5 * time.Second)
		}
		if first := c.Members[leader].Server.Node().Status().FirstLog; first <= had {
			t.Fatalf("the log of the leader begins at %d, the follower has %d: it was not truncated", first, had)
		}
		select {
		case r := <-answer:
			t.Fatalf("answered without having heard of it: %v", r)
		default:
		}
		c.Rejoin(late)
		if r := <-answer; r.Outcome != boardpb.Outcome_OUTCOME_OK || r.Generation != 2 {
			t.Errorf("got %v; want the grant of generation 2", r)
		}
	})
}
