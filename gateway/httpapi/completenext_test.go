package httpapi_test

import (
	"testing"
	"time"
)

const threeItems = `{"items":[` + itemA + `,{"key":"claims/b","value":2},{"key":"claims/c","value":3}]}`

func (r *reply) completeNextRoute() string {
	return "POST /claims/" + r.text("claim.lease") + "/complete"
}

func TestACompletionClaimsTheNextItem(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const body, key = `{"result":1,"next":"claims/*","ttl_ms":60000}`, "Idempotency-Key: a"
		c.call(200, "POST /items", threeItems)
		completeA := c.call(200, "POST /claims", claimNext).leaseRoute("complete")
		c.call(400, completeA, `{"ttl_ms":60000}`)
		c.call(403, completeA, body, "Raftboard-As: bob")
		time.Sleep(20 * time.Second) // the claim's own loop falls silent
		c.call(200, completeA, body, key).want(`{"key":"claims/a","claim":{"key":"claims/b","input":2,"attempt":1,"ttl_ms":60000}}`)
		time.Sleep(20 * time.Second)
		b := c.call(200, completeA, body, key).want(`{"replayed":true,"claim":{"key":"claims/b","generation":1,"expires_in_ms":60000}}`)
		last := c.call(200, b.completeNextRoute(), claimNext).want(`{"claim":{"key":"claims/c"}}`)
		c.call(200, completeA, body, key).want(`{"replayed":true,"claim":{"code":"no_lease"}}`)
		c.call(200, last.completeNextRoute(), claimNext).want(`{"outcome":"ok","claim":{"outcome":"timeout"}}`)
		d := c.call(200, "POST /claims", `{"key":"claims/d"}`)
		c.call(200, d.leaseRoute("complete"), `{"next":"facts/*"}`).want(`{"outcome":"ok","claim":{"code":"wrong_mode"}}`)
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/z"}`).leaseRoute("complete"), `{"next":"claims/*","ttl_ms":0}`).want(`{"claim":{"field":"ttl_ms"}}`)
	})
}
