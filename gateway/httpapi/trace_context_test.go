package httpapi_test

import (
	"strings"
	"testing"

	"raftboard/fsm/state"
	"raftboard/internal/tracecontext"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

const tracedPost = "traceparent: " + tracecontext.ParentExample

func TestAGrantHasTheTraceContextOfThePost(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
		const want = `{"traceparent":"` + tracecontext.ParentExample + `","tracestate":"a=1,b=2"}`
		for node := range 3 {
			first := c.at(node).call(200, "POST /items", `{"to":"claims","value":1}`, tracedPost, "tracestate: a=1, b=2").text("key")
			claim := `{"key":"` + first + `"}`
			c.call(200, "POST /claims", claim, "Idempotency-Key: "+first).want(want)
			c.call(200, "POST /claims", claim, "Idempotency-Key: "+first).want(want).want(`{"replayed":true}`)
		}
	})
}

func TestEveryRouteThatPostsItemsTakesTheTraceContext(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		for key, request := range map[string][2]string{
			"claims/set":       {"PUT /keys/claims/set?if_version=0", `1`},
			"claims/overwrite": {"PUT /keys/claims/overwrite?if_version=*", `1`},
			"claims/txn":       {"POST /txn", `{"ops":[{"append":{"key":"findings/a","value":1}},{"set":{"key":"claims/txn","value":1}}]}`},
			"claims/list":      {"POST /items", `{"items":[{"key":"claims/first","value":1},{"key":"claims/list","value":1}]}`},
		} {
			c.call(200, request[0], request[1], tracedPost)
			c.call(200, "POST /claims", `{"key":"`+key+`"}`).want(`{"traceparent":"` + tracecontext.ParentExample + `"}`)
		}
		const malformed = "traceparent: 4bf92f35"
		c.call(400, "PUT /keys/claims/bad?if_version=0", `1`, malformed)
		c.call(200, "PUT /keys/draft?if_version=0", `1`, malformed) // it posts nothing
	})
}

func TestAMalformedTraceContextIsRefusedWithAnExample(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for example, headers := range map[string][]string{
			tracecontext.ParentExample: {"traceparent: 4bf92f35"},
			tracecontext.StateExample:  {tracedPost, "tracestate: vendor"},
		} {
			if hint := c.call(400, "POST /items", `{"to":"claims","value":1}`, headers...).text("hint"); !strings.Contains(hint, example) {
				t.Errorf("the hint for %q is %q", headers, hint)
			}
		}
		c.call(200, "GET /queue?pattern=claims/*", "", "traceparent: 4bf92f35").want(`{"counts":{"ready":0}}`)
	})
}

func TestATracedProgramStillPostsAtAHeldLevel(t *testing.T) {
	t.Parallel()
	held := func(_ int, cfg *transport.Config) { cfg.MaxFeatureLevel = state.Level6 }
	runCluster(t, clustertest.Options{Nodes: 1, Configure: held}, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`, tracedPost)
		c.call(200, "POST /claims", `{"key":"claims/a"}`).want(`{"traceparent":null}`)
	})
}
