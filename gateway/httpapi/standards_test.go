package httpapi_test

import (
	"testing"

	"raftboard/transport/clustertest"
)

func TestATagOfAnotherServerMatchesNoVersion(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const foreign = `W/"5d8c,72a5"`
		tag := c.call(200, "PUT /keys/draft", "1", "If-None-Match: "+foreign).Header.Get("ETag")
		c.call(200, "GET /keys/draft", "", "If-None-Match: "+foreign).want(`{"value":1}`)
		c.call(304, "GET /keys/draft", "", "If-None-Match: "+foreign+", "+tag)
		c.call(304, "GET /keys/draft", "", "If-None-Match: "+foreign, "If-None-Match: "+tag)
		for _, method := range []string{"GET", "DELETE"} {
			c.call(412, method+" /keys/draft", "", "If-Match: "+foreign)
		}
		c.call(412, "PUT /keys/draft", "2", "If-Match: "+foreign)
		c.call(409, "PUT /keys/draft", "2", "If-None-Match: "+foreign)
		c.call(412, "PUT /keys/draft", "2", "If-None-Match: "+foreign+", "+tag)
		c.call(400, "PUT /keys/draft", "2", "If-Match: undefined")
		c.call(200, "GET /keys/draft", "").want(`{"version":1}`)
	})
}

func TestAWriteHappensOnceAtAnyVersionThatIfMatchLists(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		first := c.call(200, "PUT /keys/draft", "1").Header.Get("ETag")
		second := c.call(200, "PUT /keys/draft", "2", `If-Match: "abc-1", `+first+`, "other"`).Header.Get("ETag")
		list := `If-Match: "3", ` + second + ", " + first
		c.call(200, "PUT /keys/draft", "3", list, "Idempotency-Key: k").want(`{"version":3}`).wantHeader("Idempotent-Replayed", "")
		c.call(200, "PUT /keys/draft", "3", list, "Idempotency-Key: k").want(`{"version":3}`).wantHeader("Idempotent-Replayed", "true")
		c.call(412, "PUT /keys/draft", "4", "If-Match: "+first+", "+second).want(`{"version":3}`)
		c.call(412, "PUT /keys/draft", "4", `If-Match: "abc-3", "def-3"`).want(`{"field":"If-Match"}`)
		c.call(200, "DELETE /keys/draft", "", list)
		c.call(412, "PUT /keys/draft", "5", `If-Match: "3", "4"`)
	})
}

func TestAnIdempotencyKeyIsTheSameWithAndWithoutQuotes(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /append/facts/a", "1", `Idempotency-Key: "k1"`)
		c.call(200, "POST /append/facts/a", "1", `Idempotency-Key: k1`).want(`{"version":1,"replayed":true}`)
		c.call(200, "POST /append/facts/a", "1", `Idempotency-Key: "k\"2"`).want(`{"version":2}`)
		c.call(200, "POST /append/facts/a", "1", `Idempotency-Key: k"2`).want(`{"version":2,"replayed":true}`)
	})
}

func TestAnEventSourceGoesOnThroughAnOutage(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		const path = "/events?pattern=facts/*"
		cut := c.at(c.Follower())
		s := cut.stream(path)
		c.call(200, "POST /append/facts/a", "1")
		s.next("message").want(`{"key":"facts/a"}`)
		c.Isolate(cut.node)
		s.next("end")
		c.at(c.Leader()).call(200, "POST /append/facts/b", "1")

		cut.call(503, "GET "+path, "", acceptStream)
		for _, header := range []string{"Last-Event-ID: " + s.lastID, "Cache-Control: no-cache"} {
			again := cut.stream(path, header)
			if again.next("end").want(`{"status":503}`); again.lastID != "" {
				t.Errorf("the outage moved the cursor to %s", again.lastID)
			}
		}
		c.Rejoin(cut.node)
		c.WaitReady()
		cut.stream(path, "Last-Event-ID: "+s.lastID).next("message").want(`{"key":"facts/b"}`)
		cut.call(400, "GET "+path, "", acceptStream, "Last-Event-ID: junk")
	})
}
