package httpapi_test

import "testing"

func TestADelayMayBeAProvidersHeader(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		route := func(key, verb string) string {
			return c.call(200, "POST /claims", `{"key":"claims/`+key+`"}`).leaseRoute(verb)
		}
		c.call(200, "POST /items", threeItems)
		release := route("a", "release")
		c.call(400, release, `{"retry_after":"soon"}`).want(`{"field":"retry_after"}`)
		c.call(400, release, `{"pause_worker":1,"pause_worker_ms":5}`).want(`{"field":"pause_worker"}`)
		c.call(200, release, `{"pause_worker":"30\r","reason":"429"}`)
		c.call(200, "GET /claims?status=delayed", "").want(`{"claims":[{"key":"claims/a","previous":[{"reason":"retry after 30.0 s: 429"}]}]}`)
		c.call(200, route("b", "fail"), `{"retry_after":30}`).want(`{"retry_after_ms":30000}`)
		c.call(200, route("c", "release"), `{"retry_after":"Fri, 31 Dec 1999 23:59:59 GMT"}`).want(`{"retry_after_ms":1}`)
	})
}

func TestADiskLimitWithoutAWorkerDelaysTheItemForAMinute(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", threeItems)
		release := c.call(200, "POST /claims", `{"key":"claims/a"}`).leaseRoute("release")
		c.call(400, release, `{"disk_limit":"size"}`).want(`{"field":"disk_limit"}`)
		c.call(200, release, `{"disk_limit":"names"}`)
		c.call(200, "GET /claims?status=delayed", "").want(`{"claims":[{"key":"claims/a"}]}`)
	})
}
