package httpapi_test

import (
	"fmt"
	"testing"
)

func retryingLoop(c *session) string {
	const body = `{"process":{"host":"h","slot":0,"worker_id":"w","pattern":"claims/*","policy":{"slots":1,"retry_for_ms":60000}}}`
	return "?loop=" + c.call(200, "POST /loops", body).text("loop")
}

func TestUnderRetryForOnlyCrashesAndChecksCountAgainstMaxAttempts(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 1)
		loop := retryingLoop(c)
		claim := func() *reply {
			return c.call(200, "POST /claims"+loop, `{"next":"claims/*","max_attempts":2,"wait_ms":10000}`)
		}
		c.call(200, claim().leaseRoute("fail"), `{}`).want(`{"retry_after_ms":1000}`)
		c.call(200, claim().leaseRoute("fail"), `{"kind":"time_limit"}`).want(`{"retry_after_ms":2000}`)
		held := claim()
		c.call(400, held.leaseRoute("fail"), `{"kind":"oops"}`).want(`{"field":"kind"}`)
		c.call(200, held.leaseRoute("fail"), `{"kind":"crash"}`).want(`{"retry_after_ms":1000}`)

		const txn = `{"ops":[{"fail":{"key":%q,"generation":4,"kind":%q}}]}`
		key := claim().text("key")
		c.call(400, "POST /txn"+loop, fmt.Sprintf(txn, key, "oops"))
		c.call(200, "POST /txn"+loop, fmt.Sprintf(txn, key, "check"))
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"parked":1}}`)
	})
}

func TestUnderRetryForASlotThatKeepsFailingIsToldToPause(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 8)
		loop := retryingLoop(c)
		for range 6 { // five slow it down, and its next failure begins the pauses
			c.call(200, c.call(200, "POST /claims"+loop, `{"next":"claims/*"}`).leaseRoute("fail"), `{}`)
		}
		c.call(409, "POST /claims"+loop, `{"next":"claims/*","wait_ms":30000}`).want(`{"field":"slot_paused"}`)
	})
}
