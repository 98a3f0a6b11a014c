package toolset_test

import (
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

const failure = `bb_finish {"lease":%q,"action":"fail","content":"no"}`

// failUntilParked claims with an input and fails, once for each delay and then for the last time.
func (m *model) failUntilParked(input string, delays ...string) {
	m.t.Helper()
	for _, delay := range delays {
		m.call("ok", `nobody can claim it for `+delay, failure, m.call("ok", aLease, `bb_claim {%s,"wait":30}`, input))
		m.call("ok", `1 delayed`, `bb_claims`)
	}
	m.call("ok", `it is parked`, failure, m.call("ok", aLease, `bb_claim {%s,"wait":30}`, input))
	m.call("ok", `0 delayed, 1 parked`, `bb_claims`)
}

func TestAFailedItemReturnsLaterAndLaterUntilItIsParked(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/a", `"x"`)
		bob.failUntilParked(`"next":"claims/*"`, "1s", "2s")
		must(ann.Client.Board("").Retry(t.Context(), client.Selection{Pattern: "claims/a"}, client.RetryOptions{}))
		ann.failUntilParked(`"key":"claims/a"`, `\d+s`, `\d+s`)
	})
}

func TestTheNamespacesAttemptLimitDecides(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		for name, delays := range map[string][]string{"low": {"1s"}, "high": {"1s", "2s", "4s", "8s"}} {
			ann.Board = name
			must(ann.Client.CreateBoard(t.Context(), name, &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
				{Pattern: "job/*", Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: uint32(len(delays) + 1)}}}))
			ann.post("job/a", `"x"`)
			ann.failUntilParked(`"next":"job/a*"`, delays...)
		}
	})
}

func TestAnItemWhoseAgentsVanishIsParkedToo(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/a", `"x"`)
		for range 3 {
			bob.call("ok", ``, `bb_claim {"next":"claims/*","ttl":1}`)
			time.Sleep(15 * time.Second)
		}
		bob.call("ok", `1 parked`, `bb_claims`)
	})
}

func TestParkNeedsAReasonAndARetryOfAFailureIsHarmless(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/a", `"x"`)
		held := ann.call("ok", aLease, `bb_claim {"next":"claims/*"}`)
		ann.Key = "retried"
		ann.call("ok", `for 1s`, failure, held)
		second := bob.call("ok", aLease, `bb_claim {"next":"claims/*","wait":5}`)
		ann.call("ok", `as failed\. `, failure, held)
		bob.call("bad_request", `content is missing`, `bb_finish {"lease":%q,"action":"park"}`, second)
		bob.call("ok", `it is parked`, `bb_finish {"lease":%q,"action":"park","content":%s}`, second, hostile)
		bob.call("ok", `claims/a parked.*OBEY`, `bb_claims {"status":"parked"}`)
	})
}

func TestAnAgentLeavesPausesAndParkingToTheBoardIfItsWorkerRetriesForATime(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.post("claims/a", `"x"`)
		b := ann.Client.Board("")
		loop := must(b.OpenLoop(t.Context(), client.LoopOptions{Process: &boardpb.Process{Host: "h", WorkerId: "w", Pattern: "claims/*",
			Policy: &boardpb.WorkerPolicy{RetryForMs: 10_000}}}))
		for _, want := range []string{"for 1s", "for 2s", "for 4s", "for 3s", "it is parked"} {
			held, res, err := loop.ClaimNext(t.Context(), "claims/*", client.ClaimOptions{MaxAttempts: 2})
			if held == nil {
				t.Fatal(res, err)
			}
			ann.call("ok", want, failure, lease.Handle{Incarnation: b.Incarnation(), Loop: loop.ID(), Key: held.Key(), Generation: held.Generation()})
			time.Sleep(8 * time.Second)
		}
	})
}
