package httpapi_test

import (
	"testing"
	"time"

	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func runAtOneCallASecond(t *testing.T, test func(*testing.T, *session)) {
	runCluster(t, clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.Limits.CallsPerSecond = 1 }}, test)
}

func TestARequestOfSeveralCallsPassesTheLowestRateLimit(t *testing.T) {
	t.Parallel()
	runAtOneCallASecond(t, func(t *testing.T, c *session) {
		incarnation := c.call(200, "PUT /keys/draft", "1").text("incarnation")
		c = c.with("Raftboard-Agent: ann", "Raftboard-Incarnation: "+incarnation)
		for _, r := range []struct{ line, body string }{
			{"POST /append/facts/a", "1"},
			{"POST /tools/bb_claim", `{"key":"claims/a"}`},
			{"POST /hooks/claude-code", `{"hook_event_name":"PostToolBatch"}`},
			{"GET /events", ""},
			{"GET /wait?wait_ms=100", ""},
			{"GET /keys/draft?wait_ms=5000", ""},
			{"GET /keys?prefix=facts", ""},
			{"GET /executions", ""},
			{"GET /phase-export", ""},
			{"POST /phases", `{"phases":[{"id":"p"}]}`},
			{"POST /phases/p/write", `{"patch":{"a":1},"version_read":0}`},
			{"POST /compact", `{"before_rev":1}`},
		} {
			time.Sleep(2 * time.Second)
			if got := c.call(0, r.line, r.body); got.StatusCode != 200 {
				t.Errorf("%s: %s", r.line, got.body)
			}
			c.call(429, "GET /events", "")
		}
	})
}

func TestIdleStreamsLeaveTheRateLimitToOtherRequests(t *testing.T) {
	t.Parallel()
	runAtOneCallASecond(t, func(t *testing.T, c *session) {
		for range 30 {
			time.Sleep(1100 * time.Millisecond)
			c.open("GET /events", "", acceptStream) // the checks of the earlier ones may keep out a few
		}
		refused := 0
		for range 20 {
			if time.Sleep(1100 * time.Millisecond); c.call(0, "GET /keys", "").StatusCode != 200 {
				refused++
			}
		}
		if refused > 5 {
			t.Errorf("%d of 20 requests were refused", refused)
		}
	})
}
