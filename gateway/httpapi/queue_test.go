package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func TestAQueueFromPostToPurge(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const items = `"items":[` + itemA + `,{"key":"claims/urgent","value":2,"priority":0},
			{"key":"claims/later","value":3,"delay_ms":60000},{"key":"claims/last","value":4,"needs":["claims/a"]}]`
		c.call(200, "POST /items", itemA).want(`{"key":"claims/a","posted":1}`)
		c.call(409, "POST /items", "{"+items+"}").want(`{"outcome":"conflict","failed_op":0}`)
		c.call(200, "POST /items", `{"skip_existing":true,`+items+"}").want(`{"posted":3,"existing":1}`)
		c.call(400, "POST /items", `{"items":[`+strings.Repeat(itemA+",", 256)+itemA+"]}").want(`{"message":"~256"}`)

		c.call(200, c.call(200, "POST /claims", claimNext).want(`{"key":"claims/urgent"}`).leaseRoute("complete"), `{"result":1e2}`)
		c.call(200, c.call(200, "POST /claims", claimNext).leaseRoute("fail"), `{"park":true,"reason":"no"}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":1,"delayed":1,"blocked":1},"stuck":1,"parked":[{"key":"claims/a"}]}`)
		c.call(200, "GET /claims?status=delayed", "").want(`{"claims":[{"key":"claims/later"}]}`)
		c.call(200, "GET /claims?state=free&state=parked&min_attempts=1", "").want(`{"claims":[{"key":"claims/a"}]}`)
		c.call(200, "GET /claims?state=free&limit=1", "").want(`{"next":"claims/last"}`)

		c.call(200, "POST /items/retry", `{"status":"parked","key":"claims/a"}`)
		c.call(409, "POST /items/retry", `{"status":"parked","key":"claims/a"}`).want(`{"code":"wrong_state"}`)
		c.call(200, c.call(200, "POST /claims", claimNext).leaseRoute("complete"), `{"result":0}`)
		next := c.call(200, "GET /results?pattern=claims/*&limit=1", "").want(`{"results":[{"key":"claims/a","input":1,"posted_pos":1}]}`).text("next")
		c.call(200, "GET /results?pattern=claims/*&after="+next, "").want(`{"results":[{"result":1e2}],"next":null}`)
		c.call(200, "POST /purge", `{"pattern":"claims/*","dry_run":true}`).want(`{"purged":1}`)
		c.call(200, "POST /purge", `{"pattern":"claims/*"}`).want(`{"purged":1,"needed":1}`)
		c.call(200, "GET /results?pattern=claims/*", "").want(`{"removed":1,"removed_at_most":null,"removed_incomplete":null}`)
		c.call(200, "GET /results?pattern=claims/a", "").want(`{"removed":null}`)
	})
}

func TestAListInPartsKeepsItsPrerequisites(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/a","value":1,"expected_dependents":1,"skip_existing":true,"backlog":{"id":"x","total":2}}`)
		c.call(200, c.call(200, "POST /claims", claimNext).leaseRoute("complete"), "{}")
		c.call(200, "POST /purge", `{"pattern":"claims/*"}`).want(`{"purged":0,"needed":1}`)
	})
}

func TestOneOpenListTooManyIsToldToMakeRoom(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const firstPart = `{"key":"claims/l%[1]d/a","value":1,"skip_existing":true,"backlog":{"id":"l%[1]d","total":2}}`
		for i := range state.MaxOpenLists {
			c.call(200, "POST /items", fmt.Sprintf(firstPart, i))
		}
		oneMore := fmt.Sprintf(firstPart, state.MaxOpenLists)
		c.call(413, "POST /items", oneMore).want(`{"field":"open_lists","next_step":"make_room"}`)
		if listed := c.call(200, "GET /queues", "").body; !strings.Contains(listed, `"claims/l7/a"`) {
			t.Errorf("an interrupted list is not among the queues: %s", listed)
		}
		c.call(200, "POST /queues", `{"pattern":"claims/l7/a","open":false}`)
		c.call(200, "POST /items", oneMore)
	})
}

func TestARetriedBulkReleaseSparesNewHolders(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const two = `{"pattern":"claims/*","holder":"ann","expect":2}`
		ann := c.with("Raftboard-As: ann")
		c.call(200, "POST /claims", `{"key":"claims/other"}`)
		c.call(409, "POST /items/release", two, "Idempotency-Key: early").want(`{"field":"expect"}`)
		ann.call(200, "POST /claims", `{"keys":["claims/a","claims/b"]}`)
		c.call(409, "POST /items/release", two, "Idempotency-Key: early").want(`{"replayed":true}`)
		c.call(200, "POST /items/release", two, "Idempotency-Key: k").want(`{"count":2}`)
		c.call(200, "POST /items/release", two, "Idempotency-Key: k").want(`{"count":2,"replayed":true}`)
		ann.call(200, "POST /claims", `{"keys":["claims/a","claims/b"]}`)
		c.call(200, "POST /items/release", two, "Idempotency-Key: k")
		c.call(400, "POST /items/release", `{"pattern":"claims/b*","expect":2}`, "Idempotency-Key: k").want(`{"code":"request_id_reused"}`)
		c.call(200, "GET /claims", "").want(`{"claims":[{"lease":null},{"lease":null},{"lease":"~other"}]}`)
	})
}

func TestARetryFinishesAnInterruptedBulkRelease(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.Limits.CallsPerSecond = 1 }}, func(t *testing.T, c *session) {
		const all = `{"pattern":"claims/*","expect":6}`
		c.call(200, "POST /claims", `{"keys":["claims/a","claims/b","claims/c","claims/d","claims/e","claims/f"]}`, "Raftboard-As: ann")
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		req, _ := http.NewRequestWithContext(ctx, "POST", c.URL(0)+"/v1/boards/default/items/release", strings.NewReader(all))
		req.Header.Set("Idempotency-Key", "k")
		if _, err := c.HTTP.Do(req); err == nil {
			t.Fatal("the release outran the rate limit")
		}
		time.Sleep(10 * time.Second)
		if left := c.call(200, "GET /claims", ""); left.get("claims.0") == nil || left.get("claims.5") != nil {
			t.Fatalf("the release was not interrupted midway: %s", left.body)
		}
		c.call(200, "POST /items/release", all, "Idempotency-Key: k").want(`{"count":6,"replayed":true}`)
		c.call(200, "GET /claims", "", "Raftboard-As: ann").want(`{"claims":[]}`)
	})
}

func TestBulkActionsGoBeyondOnePage(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		loop := c.Dial("ann").Board("default").AttachLoop(c.call(200, "POST /loops", "{}", "Raftboard-As: ann").text("loop"))
		finishAll := func(generation uint64) {
			for batch := range 40 {
				var ops []*boardpb.TxnOp
				for i := range 30 {
					key := fmt.Sprintf("claims/%d-%d", batch, i)
					ops = append(ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Claim{Claim: &boardpb.Claim{Key: key}}},
						&boardpb.TxnOp{Op: &boardpb.TxnOp_Complete{Complete: &boardpb.Complete{Key: key, Generation: generation, Result: []byte("1")}}})
				}
				if res, err := loop.Txn(t.Context(), nil, ops); res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
					t.Fatal(res, err)
				}
			}
		}
		finishAll(1)
		first := c.call(200, "POST /purge", `{"pattern":"claims/*"}`, "Idempotency-Key: k").want(`{"purged":1200}`)
		c.call(200, "POST /purge", `{"pattern":"claims/*"}`, "Idempotency-Key: k").want(first.body)
	})
}

func TestResultsListTheUnfinishedItemsOnRequest(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", `{"items":[{"key":"claims/a","value":1},{"key":"claims/b","value":2},{"key":"claims/c","value":3,"needs":["claims/b"]}]}`)
		c.call(200, "POST /claims/"+c.call(200, "POST /claims", `{"key":"claims/a"}`).text("lease")+"/complete", `{"result":9}`)
		c.call(200, "POST /claims/"+c.call(200, "POST /claims", `{"key":"claims/b"}`).text("lease")+"/fail", `{"reason":"no model","park":true}`)
		c.call(200, "GET /results?pattern=claims/*&unfinished", "").want(`{"results":[{"key":"claims/a","result":9}],
			"unfinished":[{"input":2,"status":"parked","reason":"~no model"},{"input":3,"status":"blocked","blocked_by":["claims/b"]}]}`)
	})
}

func TestAListOfResultsSaysThatItemsAreNotDone(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const list = "GET /results?pattern=claims/*"
		c.call(200, list, "").want(`{"all_done":true,"note":null}`)
		c.call(200, "POST /items", `{"to":"claims","value":1}`)
		c.call(200, list, "").want(`{"results":[],"all_done":false,"counts":{"ready":1},"note":"~not done (1 ready)"}`)
		c.call(200, list+"&unfinished", "").want(`{"all_done":false,"note":null}`)
	})
}
