package httpapi_test

import "testing"

func TestTheDiskBudgetIsSetAndShownOverHTTP(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(400, "PUT /v1/cluster/disk-budget", `{"budget_bytes":"much"}`)
		c.call(200, "PUT /v1/cluster/disk-budget", `{"budget_bytes":"1GiB"}`)
		c.call(200, "POST /append/facts/a/b", `"x"`)
		// These nodes keep their data in memory.
		c.call(200, "GET /v1/cluster", "").want(`{"disk":{"budget_bytes":0,"source":"none","largest_board":"default"}}`)
	})
}
