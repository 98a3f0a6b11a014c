package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
)

func TestStepsAreFoundByNameAndInPages(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(404, "GET /steps/claims/a", "")
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`)
		held := c.call(200, "POST /claims", `{"key":"claims/a"}`)
		store := held.leaseRoute("steps")
		read := strings.Replace(store, "POST", "GET", 1)
		c.call(400, store, `{"steps":[{"name":"a"}]}`)
		c.call(200, store, `{"steps":[{"name":"a","value":null},{"name":"a, b/ü","value":"zebra"},{"name":"c","value":3}]}`)
		c.call(200, read+"?name=c&name=none&name=a", "").want(`{"steps":[{"name":"a","bytes":4},{"name":"c","value":3}],"next":null}`)
		c.call(200, read+"?name=a,+b/%C3%BC", "").want(`{"steps":[{"value":"zebra"}]}`)
		c.call(200, read+"?prefix=a&limit=1", "").want(`{"steps":[{"name":"a"}],"next":"a"}`)
		c.call(200, read+"?prefix=a&after=a&values=false", "").want(`{"steps":[{"bytes":7,"value":null}],"next":null}`)
		c.call(400, read+"?name=", "")
		c.call(200, "GET /find?text=zebra", "").want(`{"hits":[]}`)

		for i := range 3 {
			c.call(200, store, fmt.Sprintf(`{"steps":[{"name":"x%d","value":%q}],"forget":["c"]}`, i, strings.Repeat("x", 400_000)))
		}
		c.call(200, read+"?name=c&name=x0&name=x1&name=x2", "").want(`{"steps":[{"name":"x0"},{"name":"x1"}],"next":"x1"}`)
		c.call(200, read+"?name=x0&name=x2&after=x1", "").want(`{"steps":[{"name":"x2"}],"next":null}`)

		c.call(200, "POST /items/cancel", `{"key":"claims/a"}`)
		c.call(409, read, "").want(`{"your_lease":{"cause":"cancelled"}}`)
		c.call(409, store, `{"forget":["a"]}`)
		c.call(200, "GET /steps/claims/a?name=a", "").want(`{"steps":[{"name":"a"}]}`)
		c.call(200, "POST /items/retry", `{"key":"claims/a","status":"cancelled"}`)
		c.call(200, "POST /items/retry", `{"key":"claims/a","forget_steps":true}`).want(`{"changed":1}`)
		c.call(200, "GET /steps/claims/a", "").want(`{"steps":[]}`)
	})
}

func TestAResultWarnsOfARepeatedStepUntilItsItemIsRetried(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`)
		held := c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(400, held.leaseRoute("steps"), `{}`)
		c.call(200, held.leaseRoute("steps"), `{"repeated":"ask"}`)
		c.call(200, held.leaseRoute("complete"), `{"result":1}`)
		warning := marktext.ResultWarnings(&boardpb.Lease{RepeatedStep: "ask"})[0]
		c.call(200, "GET /results?pattern=claims/*", "").want(fmt.Sprintf(`{"results":[{"repeated_step":"ask","result_warnings":[%q]}]}`, warning))

		c.call(200, "POST /items/retry", `{"key":"claims/a","status":"done"}`)
		held = c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(200, held.leaseRoute("complete"), `{"result":2}`)
		c.call(200, "GET /results?pattern=claims/*", "").want(`{"results":[{"result":2,"repeated_step":null,"result_warnings":null}]}`)
	})
}
