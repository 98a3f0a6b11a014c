package httpapi_test

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestASchedulePostsIsHeldUpAndPauses(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(400, "POST /triggers", `{"name":"n","post":"claims/n/","cron":"nightly"}`).want(`{"hint":"~0 22 * * *"}`)
		c.call(400, "POST /triggers", `{"name":"n","post":"claims/n/"}`).want(`{"detail":"~on"}`)
		c.call(200, "POST /triggers", `{"name":"n","post":"claims/n/","cron":"* * * * *","tz":"Europe/Oslo","value":{"a":1}}`).
			want(`{"changed":true,"next":["2000-01-01T01:01:00+01:00","2000-01-01T01:02:00+01:00","2000-01-01T01:03:00+01:00"]}`)
		time.Sleep(130 * time.Second)
		synctest.Wait()
		c.call(200, "GET /keys/claims/n/2000-01-01T00-01-00Z", "").want(`{"value":{"due":"2000-01-01T01:01:00+01:00","missed":0,"value":{"a":1}}}`)
		c.call(200, "GET /triggers", "").want(`{"triggers":[{"event":"schedule","posted":1,"held_up":"last_item",
			"held_up_since":"2000-01-01T00:02:00.000Z","reason":"~claims/n/2000-01-01T00-01-00Z still waits"}]}`)
		c.call(200, "POST /triggers/n/pause", "").want(`{"paused":true,"paused_by":"request"}`)
		c.call(200, "POST /triggers/n/resume", "").want(`{"changed":true}`)
		c.call(200, "POST /triggers/n/resume", "").want(`{"changed":false}`)
		c.call(404, "POST /triggers/other/resume", "")
	})
}
