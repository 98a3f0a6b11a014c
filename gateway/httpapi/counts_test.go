package httpapi_test

import "testing"

func TestAStepCarriesItsCostAndAnAdditionCountsOnce(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`)
		held := c.call(200, "POST /claims", `{"key":"claims/a"}`)
		const example = `{"hint":"~write it as"}`
		c.call(400, held.leaseRoute("add"), `{"counts":0.02}`).want(example)
		c.call(400, held.leaseRoute("report"), `{"counts":{"usd":null}}`).want(example)
		for _, bad := range []string{`null`, `-1`, `"0,02"`} {
			c.call(400, held.leaseRoute("add"), `{"counts":{"usd":`+bad+`}}`).want(example)
			c.call(400, held.leaseRoute("steps"), `{"steps":[{"name":"a","value":1}],"counts":{"usd":`+bad+`}}`).want(example)
		}
		c.call(200, held.leaseRoute("steps"), `{"steps":[{"name":"b","value":1}],"counts":{"usd":3},"rising":["usd"]}`)
		c.call(200, held.leaseRoute("steps"), `{"steps":[{"name":"a","value":1}],"counts":{"usd":2},"rising":["usd"]}`)
		for range 2 {
			c.call(200, held.leaseRoute("add"), `{"counts":{"usd":10}}`, "Idempotency-Key: call-1")
		}
		c.call(200, held.leaseRoute("complete"), `{"result":1,"report":{"counts":{"usd":1},"rising":["usd"]}}`)
		c.call(200, "GET /results?pattern=claims/*", "").want(`{"results":[{"sums":{"usd":13}}]}`)
	})
}
