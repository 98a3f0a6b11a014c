package httpapi_test

import (
	"testing"
	"time"
)

func TestAClaimsMaxAttemptsParksTheItem(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const limited = `{"next":"claims/*","max_attempts":1,"ttl_ms":1000}`
		c.call(200, "POST /items", threeItems)
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/a","max_attempts":1}`).leaseRoute("release"), `{"refund":true}`)
		a := c.call(200, "POST /claims", `{"key":"claims/a","max_attempts":1,"wait_ms":1000}`).want(`{"attempt":1}`)
		c.call(200, "GET /claims", "").want(`{"claims":[{"key":"claims/a","max_attempts":1}]}`)
		c.call(200, a.leaseRoute("fail"), `{"retry_after_ms":1}`)
		complete := c.call(200, "POST /claims", `{"key":"claims/lock"}`).leaseRoute("complete")
		c.call(400, complete, `{"max_attempts":1}`)
		c.call(200, complete, limited).want(`{"claim":{"key":"claims/b"}}`)
		c.call(200, "POST /claims", limited).want(`{"key":"claims/c"}`)
		time.Sleep(time.Minute)
		c.call(200, "GET /claims?state=parked", "").want(`{"claims":[{"key":"claims/a"},{"key":"claims/b"},{"key":"claims/c"}]}`)
	})
}

func TestGeneration0BesideALeaseHandleMeansTheHandlesGeneration(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", threeItems)
		query := "?generation=0&lease=" + c.call(200, "POST /claims", `{"key":"claims/a"}`).text("lease")
		c.call(200, "PUT /keys/claims/a"+query+"&if_version=1", "1")
		c.call(200, "POST /append/claims/a"+query, "2")
		c.call(200, "DELETE /keys/claims/a"+query, "")
	})
}

func TestAGivenZeroIsNotTakenForAnAbsentCondition(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", threeItems)
		c.call(400, "POST /txn", `{"ops":[{"delete":{"key":"claims/b","if_version":0}}]}`)
		c.call(200, "POST /txn", `{"ops":[{"delete":{"key":"claims/b","if_version":1}}]}`)
		c.call(400, "POST /phase-conflicts/c-1/settle", `{"keep":true,"if_version":0}`).want(`{"field":"if_version"}`)
		key := "/keys/claims/a?if_version=1&lease=" + c.call(200, "POST /claims", `{"key":"claims/a"}`).text("lease")
		c.call(400, "PUT "+key+"&generation=2", "1").want(`{"field":"generation"}`)
		c.call(400, "DELETE "+key+"&generation=2", "").want(`{"field":"generation"}`)
		c.call(200, "DELETE "+key+"&generation=1", "")
	})
}
