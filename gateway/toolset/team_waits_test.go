package toolset_test

import (
	"fmt"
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
		ann.call("ok", `last attempt at claims/b waits until .* ends in 10m0s.*restart the workers`, `bb_claims`)
		ann.call("ok", `claims/a has failed .* pause ends in 1m0s.*bb_steer with the action retry`, `bb_claims`)
		ann.call("ok", ``, `bb_steer {"action":"retry","keys":["claims/a"],"status":"delayed"}`)
		ann.call("ok", aLease, `bb_claim {"key":"claims/a"}`)
	})
}

// retryingLoop is the only slot of a worker that retries claims/* for a time.
func retryingLoop(t *testing.T, m *model, name string, d time.Duration) *client.Loop {
	process := &boardpb.Process{WorkerId: name, Pattern: "claims/*", Policy: &boardpb.WorkerPolicy{RetryForMs: d.Milliseconds()}}
	return must(m.Client.Board("").OpenLoop(t.Context(), client.LoopOptions{Process: process}))
}

func failOnce(t *testing.T, loop *client.Loop, key string) {
	held, _, err := loop.Claim(t.Context(), key, client.ClaimOptions{MaxAttempts: 2, Wait: time.Minute})
	must(must(held, err).Fail(t.Context(), "HTTP 503", 0))
}

func TestARetrySaysThatSlotsStillPause(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		loop := retryingLoop(t, bob, "w", time.Hour)
		for i := range 8 {
			key := fmt.Sprint("claims/", i)
			ann.post(key, `"x"`)
			failOnce(t, loop, key)
		}
		for _, outcome := range []string{"sent 8 items", "sent 0 items"} {
			ann.call("ok", outcome+`.*slots that pause .* ends in 4.*restarting the worker`, `bb_steer {"action":"retry","keys":["claims/*"],"status":"delayed"}`)
		}
	})
}

func TestALastTryIsSaidToWaitForAnotherWorker(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/a", `"x"`)
		broken := retryingLoop(t, bob, "broken", time.Second)
		retryingLoop(t, bob, "busy", time.Second)
		for range 2 {
			failOnce(t, broken, "claims/a")
		}
		ann.call("ok", ``, `bb_steer {"action":"retry","keys":["claims/a"],"status":"delayed"}`)
		ann.call("ok", `a last try waits until another worker`, `bb_claims`)
	})
}
