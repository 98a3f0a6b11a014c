package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
)

const logsOfA = "GET /logs?key=claims/a"

func TestAScriptReportsItsHostLogAndProgress(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(409, "POST /claims", `{"next":"claims/*","process":{"host":"other"}}`) // it leaves a spare loop
		c.call(200, "POST /items", itemA)
		a := c.call(200, "POST /claims", `{"next":"claims/*","process":{"host":"gpu-1","pid":7,"slot":0}}`)
		report := a.leaseRoute("report")
		c.call(200, report, `{"log":"\u001b[1mone\n","progress":"half","counts":{"tokens":5}}`).want(`{"logs_off":false}`)
		c.call(200, report, `{"log":"two\n"}`)
		c.call(403, report, `{"progress":"mine"}`, "Raftboard-As: bob")
		for _, bad := range []string{`{"counts":{"a b":1}}`, `{"output":[{"offset":0,"data":"?"}]}`, `{"log":"x","output":[{"offset":0}]}`, `{"shares":"a"}`} {
			c.call(400, report, bad)
		}
		const running = `{"process":{"host":"gpu-1","pid":7,"slot":0},"progress":"half","last_line":"two","counts":{"tokens":5}}`
		c.call(200, "GET /claims", "").want(`{"claims":[{"running":` + running + `}]}`)
		c.call(200, "GET /why/claims/a", "").want(`{"running":` + running + `}`)
		c.call(200, "GET /who", "").want(`{"agents":[{"running":[` + running + `]}]}`)
		for range 2 {
			c.call(200, a.leaseRoute("fail"), `{"report":{"log":"three\n"}}`, "Idempotency-Key: a")
		}
		c.call(200, logsOfA, "").want(`{"more":false,"pieces":[{"text":"one\ntwo\nthree\n"}],"attempts":[{"ended_by":"failed"}]}`)
		c.call(200, logsOfA+"&raw&from_stderr=12", "").want(`{"pieces":[{"data":"dGhyZWUK"}]}`)

		long := fmt.Sprintf(`{"next":"claims/*","report":{"counts":{"tokens":2},"log":%q}}`, strings.Repeat("x", 1<<20))
		c.call(200, c.call(200, "POST /claims", claimNext).leaseRoute("complete"), long)
		c.call(200, logsOfA, "").want(`{"status":"done","pieces":[{"dropped":1015808}]}`)
		c.call(200, "GET /queue?pattern=claims/*&sums", "").want(`{"sums":{"tokens":7}}`)
	})
}

func TestTheItemsOfABatchReportTogether(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", threeItems)
		batch := c.call(200, "POST /claims/batch", `{"next":"claims/*","count":2,"process":{"host":"gpu-1"}}`)
		leases := strings.NewReplacer("$A", batch.text("claims.0.lease"), "$B", batch.text("claims.1.lease")).Replace
		for range 2 {
			c.call(200, "POST /claims/report", leases(`{"reports":[{"lease":"$A","output":[{"offset":0,"text":"one\n"}]},{"lease":"$B","counts":{"n":-1}}]}`)).
				want(`{"refused":1,"results":[{"outcome":"ok"},{"field":"counts"}]}`)
		}
		c.call(400, "POST /claims/report", leases(`{"reports":[{"lease":"$A","log":"x"},{"lease":"$A","log":"y"}]}`))
		c.call(200, "POST /claims/finish", leases(`{"items":[{"lease":"$A","complete":{"report":{"log":"two\n"}}},{"lease":"$B","release":{"report":{"shares":"$A"}}}]}`))
		c.call(200, "GET /logs?key=claims/b", "").want(`{"pieces":[{"text":"one\ntwo\n"}],"attempts":[{"process":{"host":"gpu-1"}}]}`)
	})
}

func TestABatchKeepsMoreLogsThanOneCommandCarries(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		items := make([]string, 20)
		for i := range items {
			lease := c.call(200, "POST /claims", fmt.Sprintf(`{"key":"claims/%d"}`, i)).text("lease")
			items[i] = fmt.Sprintf(`{"lease":%q,"complete":{"report":{"counts":{"n":1},"log":%q}}}`, lease, strings.Repeat("x", 32<<10))
		}
		c.call(200, "POST /claims/finish", `{"items":[`+strings.Join(items, ",")+`]}`).want(`{"refused":0}`)
		c.call(200, "GET /queue?pattern=claims/*&sums", "").want(`{"sums":{"n":20}}`)
	})
}

func TestEachRunOfNestedKeysHasItsCounts(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/monday/a","value":1}`)
		c.call(200, c.call(200, "POST /claims", `{"next":"claims/**"}`).leaseRoute("complete"), `{"report":{"counts":{"n":2}}}`)
		c.call(200, "GET /runs", "").want(`{"runs":[{"counts":{"pattern":"claims/monday/**","done":1},"sums":{"n":2}}]}`)
	})
}

func workerLoop(c *session, host string) string {
	return "?loop=" + c.call(200, "POST /loops", fmt.Sprintf(`{"process":{"host":%q,"worker_id":%[1]q,"pattern":"claims/*"}}`, host)).text("loop")
}

func TestAWorkerThatFailsIsToldToPause(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		broken, healthy := workerLoop(c, "broken"), workerLoop(c, "healthy")
		c.call(400, "POST /claims"+broken, `{"next":"claims/*","process":{"host":"x"}}`)
		for i, field := range []string{"left_to_others", "left_to_others", "left_to_others", "left_to_others", "backing_off"} {
			c.call(200, "POST /items", fmt.Sprintf(`{"key":"claims/%d","value":1}`, i))
			c.call(200, c.call(200, "POST /claims"+broken, claimNext).leaseRoute("fail"), "")
			want := fmt.Sprintf(`{"outcome":"timeout","field":%q,"next_step":"wait"}`, field)
			c.call(409, "POST /claims"+broken, `{"next":"claims/*","wait_ms":60000}`).want(want)
			c.call(409, "POST /claims/batch"+broken, `{"next":"claims/*","count":2,"wait_ms":60000}`).want(want)
		}
		c.call(200, "GET /workers", "").want(`{"workers":[{"processes":[{"process":{"host":"broken"},"backing_off":true},{"backing_off":false}]}]}`)
		c.call(200, "POST /claims"+healthy, claimNext)
	})
}

func TestResultsWaitUntilNothingMoreCanHappen(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const wait = "GET /results?pattern=claims/*&unfinished&wait_ms="
		c.call(404, wait+"5000", "").want(`{"hint":"check the pattern; without wait_ms, the answer counts the items that were removed"}`)
		c.call(200, "POST /items", itemA)
		c.call(409, wait+"0", "").want(`{"outcome":"timeout","counts":{"ready":1},"next_step":"wait"}`)
		c.call(200, "POST /claims", `{"next":"claims/*","max_attempts":1,"time_limit_ms":40000}`)
		c.call(200, wait+"60000", "").want(`{"all_done":false,"unfinished":[{"status":"parked"}]}`)
		c.call(200, "POST /items/retry", `{"status":"parked","key":"claims/a"}`)
		c.call(200, c.call(200, "POST /claims", claimNext).leaseRoute("complete"), `{"result":9}`)
		c.call(200, wait+"0", "").want(`{"all_done":true,"results":[{"result":9}]}`)
	})
}

func TestAnAgentThatHasMovedShowsItsNewHost(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		for i, host := range []string{"first", "second", "first"} {
			c.call(200, "POST /claims", fmt.Sprintf(`{"key":"claims/%d","process":{"host":%q}}`, i, host), "Raftboard-Agent: mover")
			c.call(200, fmt.Sprint("GET /why/claims/", i), "").want(fmt.Sprintf(`{"running":{"process":{"host":%q}}}`, host))
		}
	})
}

func TestALeaseDoesNotEndWithAReportThatWouldBeDropped(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		complete := c.call(200, "POST /claims", `{"key":"claims/a"}`).leaseRoute("complete")
		for _, bad := range []string{`"counts":{"us d":1}`, `"counts":{"usd":1},"progress":"` + strings.Repeat("x", 513) + `"`} {
			c.call(400, complete, `{"report":{`+bad+`}}`)
		}
		c.call(200, complete, `{"report":{"counts":{"usd":1}}}`)
	})
}
