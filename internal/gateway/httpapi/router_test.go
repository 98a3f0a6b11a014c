package httpapi_test

import "testing"

func TestTheIndexListsEveryDocumentedRoute(t *testing.T) {
	run(t, func(t *testing.T, c *session) {
		c.call(200, "GET /openapi.json", "").want(`{"openapi":"3.1.0"}`)
		served, _ := c.call(200, "GET /", "", "Raftboard-As: ann").get("routes").(map[string]any)
		for _, op := range operations {
			if served[op.Method+" "+op.Path] == nil {
				t.Errorf("%s %s is documented but not served", op.Method, op.Path)
			}
		}
		if len(served) != len(operations) {
			t.Errorf("%d routes are served, and %d documented", len(served), len(operations))
		}
	})
}
