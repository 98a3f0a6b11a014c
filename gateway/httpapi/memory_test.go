package httpapi_test

import (
	"strings"
	"testing"
)

func TestTheMemoryBudgetIsSetAndItsUseIsShownOverHTTP(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(400, "PUT /v1/cluster/memory-budget", `{"budget_bytes":"much"}`)
		c.call(200, "PUT /v1/cluster/memory-budget", `{"budget_bytes":"1MiB"}`)
		c.call(200, "GET /v1/cluster", "").want(`{"memory":{"budget_bytes":1048576,"source":"operator"}}`)
		c.call(200, "POST /append/facts/a/b", `"`+strings.Repeat("x", 400_000)+`"`)
		c.call(200, "GET /stats/room", "").want(`{"room_uses":[{"namespace":"facts/*/**","records":1,"largest_key":"facts/a/b"}]}`)
	})
}

func TestARefusalByABudgetGivesTheRoutesOfTheLargestBoard(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		large := `"` + strings.Repeat("x", 500_000) + `"`
		c.call(200, "PUT /v1/cluster/memory-budget", `{"budget_bytes":"1MiB"}`)
		c.call(200, "POST /v1/boards", `{"board":"busy"}`)
		c.call(200, "POST /v1/boards/busy/append/facts/a", large)
		refused := c.call(409, "POST /append/facts/a", large)
		refused.want(`{"field":"memory_budget","largest_board":"busy"}`)
		if hint, _ := refused.get("hint").(string); !strings.Contains(hint, "GET /v1/boards/busy/stats/room") || strings.Contains(hint, "purge") {
			t.Errorf("for a board without items, the hint is %q", hint)
		}
		c.call(200, "POST /v1/boards/busy/items", `{"items":[{"key":"claims/a","value":1}]}`)
		if hint := c.call(409, "POST /append/facts/a", large).text("hint"); !strings.Contains(hint, "POST /v1/boards/busy/purge") {
			t.Errorf("the hint is %q", hint)
		}
	})
}
