package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// postNumbered posts claims/FROM to claims/TO-1, each with its number as the value.
func (c *session) postNumbered(from, to int) {
	var items []string
	for n := from; n < to; n++ {
		items = append(items, fmt.Sprintf(`{"key":"claims/%d","value":%[1]d}`, n))
	}
	c.call(200, "POST /items", `{"items":[`+strings.Join(items, ",")+`]}`)
}

func (r *reply) batchLease(i int) string { return r.text(fmt.Sprintf("claims.%d.lease", i)) }

// endings is the member items, which ends the first leases of a batch in these ways.
func (r *reply) endings(ways ...string) string {
	var items []string
	for i, claim := range r.get("claims").([]any)[:len(ways)] {
		items = append(items, fmt.Sprintf(`{"lease":%q,%s}`, claim.(map[string]any)["lease"], ways[i]))
	}
	return `"items":[` + strings.Join(items, ",") + `]`
}

const completed = `"complete":{"result":1}`

func TestABatchHasAnOutcomeForEachItem(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(409, "POST /claims/batch", `{"next":"claims/*","count":3}`).want(`{"outcome":"timeout"}`)
		c.postNumbered(0, 9)
		batch := c.call(200, "POST /claims/batch", `{"next":"claims/*","count":7}`).
			want(`{"no_more":null,"claims":[{"key":"claims/0","input":0,"attempt":1},{},{},{},{},{},{"input":6}]}`)
		c.call(200, "POST /claims/"+batch.batchLease(6)+"/complete", `{"result":6}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/1"}`)
		finish := `{"next":"claims/*",` + batch.endings(`"complete":{"result":{"a":null}}`, completed, `"fail":{"reason":"no","retry_after_ms":60000}`,
			`"fail":{"park":true}`, `"release":{"retry_after_ms":60000}`, `"release":{"refund":true}`) + `}`
		const answer = `{"refused":1,"no_more":{"outcome":"timeout"},"claims":[{"attempt":1},{"attempt":1},{"attempt":1}],"results":[
			{"outcome":"ok","key":"claims/0"},{"code":"no_lease","status":409,"next_step":"other_work","your_lease":{"cause":"cancelled"}},{},{},{},{}]}`
		next := c.call(200, "POST /claims/finish", finish, "Idempotency-Key: f").want(answer).want(`{"loop":"` + batch.text("loop") + `"}`)
		c.call(200, "POST /claims/finish", finish, "Idempotency-Key: f").want(answer).wantHeader("Idempotent-Replayed", "true")
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":2,"held":3,"delayed":2,"parked":1,"cancelled":1}}`)
		c.call(200, "GET /keys/claims/0", "").want(`{"value":{"a":null}}`)

		last := `{` + next.endings(completed, completed, completed) + `}`
		c.call(200, "POST /claims/finish", last, "Idempotency-Key: l").want(`{"refused":0,"claims":null}`)
		time.Sleep(time.Minute) // the batch's own loop ends
		c.call(200, "POST /claims/finish", last, "Idempotency-Key: l").want(`{"refused":0,"replayed":true}`)
		c.call(200, "POST /claims/finish", last).want(`{"refused":3,"results":[{"code":"no_lease"},{},{}]}`)
	})
}

func TestARetryOfABatchGetsTheLeasesThatStillLive(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const body, key = `{"next":"claims/*","count":3,"ttl_ms":60000}`, "Idempotency-Key: b"
		c.postNumbered(0, 5)
		first := c.call(200, "POST /claims/batch", body, key)
		c.call(200, "POST /items/cancel", `{"key":"claims/0"}`)
		time.Sleep(20 * time.Second)
		c.call(200, "POST /claims/batch", body, key).want(fmt.Sprintf(`{"replayed":true,"no_more":{"code":"no_lease"},
			"claims":[{"lease":%q,"input":1,"expires_in_ms":60000},{"lease":%q}]}`, first.batchLease(1), first.batchLease(2)))
		time.Sleep(2 * time.Minute)
		c.call(409, "POST /claims/batch", body, key)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"held":0}}`)
	})
}

func TestABatchWaitsOnlyForItsFirstItem(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const body, key = `{"next":"claims/*","count":4,"wait_ms":30000}`, "Idempotency-Key: w"
		c.call(409, "POST /claims/batch", body).want(`{"outcome":"timeout"}`)
		time.AfterFunc(10*time.Second, func() { c.postNumbered(0, 3) })
		began := time.Now()
		batch := c.call(200, "POST /claims/batch", body, key).want(`{"replayed":null,"claims":[{"input":0},{"input":1},{"input":2}]}`)
		if waited := time.Since(began); waited > 11*time.Second {
			c.t.Errorf("the batch came after %v", waited)
		}
		c.postNumbered(3, 9)
		c.call(200, "POST /claims/batch", body, key).want(fmt.Sprintf(`{"replayed":true,"claims":[{"lease":%q},{},{"lease":%q}]}`,
			batch.batchLease(0), batch.batchLease(2)))
	})
}

func TestARetriedItemComesAloneAlsoAfterAWait(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const body = `{"next":"claims/*","count":4,"wait_ms":30000,"retries_alone":true}`
		const failed = `"fail":{"retry_after_ms":5000}`
		c.postNumbered(0, 3)
		c.call(200, "POST /claims/finish", `{`+c.call(200, "POST /claims/batch", body).endings(failed, failed, failed)+`}`)
		for range 3 { // the first of them has to wait
			c.call(200, "POST /claims/batch", body).want(`{"claims":[{"attempt":2,"generation":2}],"no_more":{"field":"runs_alone","next_step":"other_work"}}`)
		}
	})
}

func TestAFinishClaimsARetriedItemAloneOnRequest(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const failed = `"fail":{"retry_after_ms":1000}`
		c.postNumbered(0, 4)
		first := c.call(200, "POST /claims/batch", `{"next":"claims/*","count":1}`)
		c.call(200, "POST /claims/finish", `{`+c.call(200, "POST /claims/batch", `{"next":"claims/*","count":3}`).endings(failed, failed, failed)+`}`)
		time.Sleep(3 * time.Second)
		alone := c.call(200, "POST /claims/finish", `{"next":"claims/*","count":3,"retries_alone":true,`+first.endings(completed)+`}`).
			want(`{"claims":[{"attempt":2}],"no_more":{"field":"runs_alone"}}`)
		c.call(200, "POST /claims/finish", `{"next":"claims/*","count":3,`+alone.endings(completed)+`}`).want(`{"claims":[{"attempt":2},{"attempt":2}]}`)
	})
}

func TestARetriedItemStaysAloneWhenAFinishTakesSeveralCommits(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 2)
		first := c.call(200, "POST /claims/batch", `{"next":"claims/*","count":1}`)
		c.call(200, "POST /claims/finish", `{`+c.call(200, "POST /claims/batch", `{"next":"claims/*","count":1}`).endings(`"fail":{"retry_after_ms":0}`)+`}`)
		c.postNumbered(2, 4)
		c.call(200, "POST /claims/finish", `{"next":"claims/*","count":256,"retries_alone":true,`+first.endings(completed)+`}`).
			want(`{"claims":[{"attempt":2}],"no_more":{"field":"runs_alone"}}`)
	})
}

func TestOneCallRenewsABatch(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 3)
		batch := c.call(200, "POST /claims/batch", `{"next":"claims/*","count":3,"ttl_ms":30000}`)
		leases := fmt.Sprintf(`{"leases":[%q,%q,%q]}`, batch.batchLease(0), batch.batchLease(1), batch.batchLease(2))
		c.call(200, "POST /items/cancel", `{"key":"claims/1"}`)
		for range 3 {
			time.Sleep(20 * time.Second)
			c.call(200, "POST /claims/heartbeat", leases, "Idempotency-Key: ignored").
				want(`{"refused":1,"results":[{"expires_in_ms":30000},{"your_lease":{"cause":"cancelled"}},{"expires_in_ms":30000}]}`)
		}
		c.call(0, "POST /claims/finish", `{`+batch.endings(completed)+`}`, "Raftboard-As: bob")
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"held":2}}`)
	})
}

func TestTheLargestBatchAndBadOnes(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 256)
		c.postNumbered(256, 512)
		batch := c.call(200, "POST /claims/batch", `{"next":"claims/*","count":256}`)
		one := batch.endings(completed)
		for _, bad := range [][3]string{
			{"batch", `{"next":"claims/*","count":257}`, "count"},
			{"batch", `{"next":"claims/*","count":-1}`, "count"},
			{"batch", `{"next":"claims/*"}`, "count"},
			{"batch", `{"count":2}`, "next"},
			{"batch", `{"next":"claims/*","count":2,"ttl_ms":0}`, "ttl_ms"},
			{"finish", `{"items":[]}`, "items"},
			{"finish", `{"items":[{"lease":"claims/0","complete":{}}]}`, "items[0].lease"},
			{"finish", `{` + batch.endings(completed, completed+`,"fail":{}`) + `}`, "items[1]"},
			{"finish", `{` + batch.endings(`"result":1`) + `}`, "items[0].result"},
			{"finish", `{"count":2,` + one + `}`, "next"},
			{"finish", `{"next":"claims/*","count":0,` + one + `}`, "count"},
			{"heartbeat", `{"leases":["x"]}`, "leases[0]"},
		} {
			c.call(400, "POST /claims/"+bad[0], bad[1]).want(`{"field":"` + bad[2] + `"}`)
		}
		c.call(400, "POST /claims/finish", `{"items":[]}`).want(`{"hint":"name at least one, or skip this request"}`)
		c.call(400, "POST /claims/batch", `{"next":"claims/*","count":0}`).want(`{"hint":"ask for at least one item"}`)
		c.call(404, "POST /v1/boards/none/claims/batch", `{"next":"claims/*","count":2}`)
		all := batch.endings(strings.Fields(strings.Repeat(completed+" ", 256))...)
		c.call(200, "POST /claims/finish", `{"next":"claims/*",`+all+`}`).want(`{"refused":0,"no_more":null}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":256,"held":256}}`)
	})
}
