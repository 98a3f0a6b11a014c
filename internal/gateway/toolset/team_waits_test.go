package toolset_test

import (
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestALeadLearnsWhichFailedItemsWaitAndEndsAPause(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		fail := func(name string, policy *boardpb.WorkerPolicy, pause time.Duration) {
			key := "claims/" + name
			ann.post(key, `"x"`)
			process := &boardpb.Process{WorkerId: name, Pattern: key, Policy: policy}
			loop := must(bob.Client.Board("").OpenLoop(t.Context(), client.LoopOptions{Process: process}))
			held, _, err := loop.Claim(t.Context(), key, client.ClaimOptions{})
			must(must(held, err).Fail(t.Context(), hostileText, pause))
		}
		fail("a", &boardpb.WorkerPolicy{RetryForMs: 600_000}, time.Minute)
		fail("b", &boardpb.WorkerPolicy{RideOutMs: new(int64(600_000))}, 0)
		ann.call("ok", `last attempt at claims/b waits until .* ends in 10m0s.*restart the workers with --ride-out 0`, `bb_claims`)
		ann.call("ok", `claims/a has failed .* pause ends in 1m0s.*bb_steer with the action retry`, `bb_claims`)
		ann.call("ok", ``, `bb_steer {"action":"retry","keys":["claims/a"],"status":"delayed"}`)
		ann.call("ok", aLease, `bb_claim {"key":"claims/a"}`)
	})
}
