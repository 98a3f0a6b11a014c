package httpapi_test

import (
	"strings"
	"testing"
)

func TestWhoSaysWhichItemsPauseAndItsHintEndsThePause(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", itemA)
		loop := c.call(200, "POST /loops", `{"process":{"host":"a","worker_id":"w","pattern":"claims/*","policy":{"retry_for_ms":60000}}}`).text("loop")
		claim := "POST /claims?loop=" + loop
		c.call(200, c.call(200, claim, claimNext).leaseRoute("fail"), `{"reason":"HTTP 503"}`)
		c.call(200, "GET /keys/claims/a", "").want(`{"lease":{"status":"delayed","retries":{"failures":1,"paused_ms":1000,"retry_for_ms":60000}}}`)
		const waits = `{"retry_waits":[{"pattern":"claims/a","items":1,"pausing":1,"next_in_ms":1000,"ends_in_ms":60000,"last_error":"HTTP 503"}]}`
		c.call(200, "GET /workers", "").want(waits)
		who := c.call(200, "GET /who", "")
		who.want(waits)

		route, body, _ := strings.Cut(strings.TrimPrefix(who.text("retry_waits.0.hint"), "to try again now: "), " with ")
		c.call(200, route, body)
		c.call(200, c.call(200, claim, claimNext).leaseRoute("complete"), `{}`)
		c.call(200, "GET /who", "").want(`{"retry_waits":null}`)
	})
}

func TestWhoTakesNoReleaseForAFailureAndListsNoRetriesWithoutAWorker(t *testing.T) {
	t.Parallel()
	for release, want := range map[string]string{
		`{"retry_after_ms":30000}`: `{"retry_waits":null}`,
		`{}`:                       `{"retry_waits":[{"last_error":"HTTP 503"}]}`,
	} {
		run(t, func(_ *testing.T, c *session) {
			c.call(200, "POST /items", itemA)
			loop := c.call(200, "POST /loops", `{"process":{"host":"a","worker_id":"w","pattern":"claims/*","policy":{"retry_for_ms":60000}}}`).text("loop")
			claim := "POST /claims?loop=" + loop
			c.call(200, c.call(200, claim, claimNext).leaseRoute("fail"), `{"reason":"HTTP 503"}`)
			c.call(200, c.call(200, claim, `{"next":"claims/*","wait_ms":5000}`).leaseRoute("release"), release)
			c.call(200, "GET /who", "").want(want)
			c.call(200, "DELETE /loops/"+loop, "")
			c.call(200, "GET /who", "").want(`{"retry_waits":null}`)
		})
	}
}
