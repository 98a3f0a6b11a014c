package httpapi_test

import "testing"

func TestAWaitForResultsIncludesTheFeeders(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const wait = "GET /results?pattern=claims/grade-*&wait_ms="
		c.call(200, "POST /triggers", `{"name":"grade","event":"done","on":"claims/a*","post":"claims/grade-"}`)
		c.call(200, "POST /items", itemA)
		c.call(409, wait+"0", "").want(`{"outcome":"timeout","next_step":"wait"}`)
		c.call(200, "GET /queue?pattern=claims/grade-*&feeders=0", "").want(`{"feeders":{"awaited":1}}`)
		c.call(200, "POST /items", `{"key":"claims/grade-x","value":1}`)
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/grade-x"}`).leaseRoute("complete"), `{}`)
		c.call(200, "POST /claims", `{"key":"claims/a","max_attempts":1,"time_limit_ms":40000}`)
		c.call(200, wait+"60000", "").want(`{"all_done":false,"feeders":{"awaited":0,"parked":1}}`)
		c.call(200, "GET /results?pattern=claims/grade-*", "").want(`{"all_done":false,"feeders":{"parked":1},"note":"~triggers will post more"}`)
	})
}
