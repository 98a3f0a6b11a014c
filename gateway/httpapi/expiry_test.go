package httpapi_test

import (
	"testing"
	"time"
)

func TestRecordsOfANamespaceExpireOnAnIdleNode(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(400, "POST /namespaces", `{"pattern":"notes/**","mode":"append","keep_ms":30}`).want(`{"detail":"~such as 30d"}`)
		c.call(200, "POST /namespaces", `{"pattern":"notes/**","mode":"append"}`).want(`{"added":true}`)
		c.call(200, "POST /append/notes/a", `"old"`)
		c.call(200, "POST /namespaces", `{"pattern":"notes/**","mode":"append","keep_ms":60000}`).want(`{"added":false}`)
		c.call(200, "POST /namespaces", `{"pattern":"notes/**","mode":"append"}`) // which leaves the age as it is
		time.Sleep(30 * time.Second)
		c.call(200, "POST /append/notes/a", `"new"`)
		c.call(200, "GET /keys/notes/a@1", "").want(`{"value":"old"}`)
		time.Sleep(33 * time.Second)
		c.call(404, "GET /keys/notes/a@1", "")
		c.call(200, "GET /keys/notes/a", "").want(`{"value":"new"}`)
		time.Sleep(30 * time.Second)
		c.call(404, "GET /keys/notes/a", "")
		c.call(200, "GET /events?from_rev=1&kind=expire", "").want(`{"events":[{"key":"notes/a","version":1}]}`)
	})
}
