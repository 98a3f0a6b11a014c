package httpapi_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAWrongFindingIsTracedToItsReaders(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		first := c.call(200, "POST /append/facts/a", "1").text("rev")
		c.call(200, "POST /append/facts/b?cite=facts/a@1", "2")
		c.call(200, "GET /keys/facts/a", "", "Raftboard-As: bob")
		time.Sleep(3 * time.Second) // receipts follow their reads
		synctest.Wait()
		c.call(200, "POST /invalidate", `{"ref":"facts/a@1","reason":"wrong host"}`)
		c.call(200, "GET /readers?ref=facts/a@1", "").want(`{"readers":[{"principal":"bob"}]}`)
		c.call(200, "GET /trace?ref=facts/b", "").want(`{"record":{"rests_on_invalidated":["kv:facts/a@1"]},"rows":[{"invalidated":{"reason":"wrong host"}}]}`)
		c.call(404, "GET /trace?ref=facts/none", "")
		c.call(200, "GET /diff?from_rev="+first, "").want(`{"keys":[{"key":"facts/b","after":{"value":2}}]}`)
		c.call(200, "GET /diff?limit=1", "").want(`{"keys":[{"key":"facts/a"}],"next":"facts/a"}`)
		c.call(200, "GET /why/facts/a", "").want(`{"key":"facts/a"}`)
	})
}

func TestAWriteInATransactionWarnsOfAnInvalidatedSource(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with("Raftboard-As: ann")
		const mark = `{"rests_on_invalidated":["kv:facts/a@1"]}`
		c.call(200, "POST /append/facts/a", "1")
		c.call(200, "PUT /keys/results/ann/a", "1")
		c.call(200, "POST /invalidate", `{"ref":"facts/a@1","reason":"wrong host"}`)
		c.call(200, "POST /txn", `{"ops":[{"append":{"key":"facts/b","value":2,"cites":["facts/a@1"]}}]}`).want(`{"results":[` + mark + `]}`)
		// The gateway sends a write with this header as a transaction.
		c.call(200, "PUT /keys/results/ann/a?cite=facts/a@1", "2", "If-Match: *").want(mark)
	})
}

func TestEveryValueComesWithItsMark(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const mark = `{"invalidated":{"reason":"wrong host"}}`
		c.call(200, "POST /append/facts/a", "1", "Raftboard-As: bob")
		c.call(200, "POST /append/facts/b?cite=facts/a@1", "2")
		c.call(200, "POST /invalidate", `{"ref":"facts/a@1","reason":"wrong host"}`, "Raftboard-As: bob")
		c.call(200, "GET /keys/facts/b?raw=true", "").wantHeader("Raftboard-Mark", "facts/b@1 rests on invalidated facts/a@1")
		c.call(200, "GET /diff?limit=1", "").want(`{"keys":[{"after":` + mark + `}]}`)
		c.call(200, "GET /search?pattern=facts/a&previews=true", "").want(`{"matches":[{"value":` + mark + `}]}`)
		c.call(200, "GET /attachments?ref=facts/a", "").want(`{"rows":[` + mark + `]}`)
		c.call(200, "GET /news", "").want(`{"fresh":true,"invalidated":[{"ref":"facts/a@1","by":"bob","used_in":"facts/b@1"}]}`)
	})
}

func TestAWriterIsWarnedOfAnInvalidatedSourceAndOfAnIgnoredUnique(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /append/facts/a", "1")
		c.call(200, "POST /invalidate", `{"ref":"facts/a@1","reason":"wrong host"}`)
		for call, want := range map[string]string{
			"POST /append/facts/b?cite=facts/a@1": "facts/b@1 rests on invalidated facts/a@1",
			"PUT /keys/draft?cite=facts/a":        "draft@1 rests on invalidated facts/a@1",
		} {
			if warning := c.call(200, call, "2").text("warning"); !strings.HasPrefix(warning, want) {
				t.Errorf("%s warns %q, want %q", call, warning, want)
			}
		}
	})
}
