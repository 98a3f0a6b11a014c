package httpapi_test

import "testing"

func TestARefusalNamesItsNextStepAndARoute(t *testing.T) {
	run(t, func(_ *testing.T, c *session) {
		ann := c.with("Raftboard-Agent: ann")
		c.call(200, "PUT /keys/objective", "1")
		c.call(409, "PUT /keys/objective", "2").want(`{"next_step":"leave_it","hint":"~leave it"}`)
		c.call(409, "POST /append/facts/pricing/eu", "1").want(`{"next_step":"choose_key","hint":"~facts/** covers all"}`)
		c.call(200, "POST /phases", twoPhases)
		ann.call(409, "POST /phases/report/lock", "").want(`{"next_step":"wait","hint":"~GET /phases/research?wait_ms=60000"}`)
		ann.call(200, "GET /phases/research?wait_ms=60000", "")
		ann.call(200, "POST /phases/research/lock", "")
		c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(409, "POST /claims", `{"key":"claims/a"}`).want(`{"next_step":"use_own_loop"}`)
		ann.call(409, "POST /claims", `{"key":"claims/a"}`).want(`{"next_step":"other_work","hint":"~POST /claims"}`)
		c.call(200, "POST /claims", `{"key":"claims/a","takeover":true}`)
	})
}
