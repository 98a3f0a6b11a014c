package httpapi_test

import (
	"testing"
)

func TestItemsArePostedUnderALeaseOnlyWhileItIsHeld(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		lease := c.call(200, "POST /claims", `{"key":"claims/parent"}`).text("lease")
		const children = `{"items":[{"key":"claims/a","value":1,"priority":0},{"key":"claims/b","value":2,"needs":["claims/a"]}]}`
		c.call(200, "POST /items?lease="+lease, children).want(`{"posted":2}`)
		c.call(200, "POST /items/release", `{"key":"claims/parent"}`)
		c.call(409, "POST /items?lease="+lease, `{"key":"claims/late","value":3}`).want(`{"code":"stale_lease"}`)
		c.call(404, "GET /keys/claims/late", "")
		c.call(400, "POST /items?lease=", `{"key":"claims/late","value":3}`)
	})
}
