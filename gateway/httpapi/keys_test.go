package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

const sharedBoard = "/v1/boards/shared"

// createSharedBoard makes, or replaces, a board on which anybody may write any key.
func (c *session) createSharedBoard() {
	c.t.Helper()
	admin := c.Dial("admin")
	_, _ = admin.DeleteBoard(c.t.Context(), "shared") // there may be none
	settings := &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{{Pattern: "**", Mode: boardpb.Mode_MODE_SHARED}}}
	if _, err := admin.CreateBoard(c.t.Context(), "shared", settings); err != nil {
		c.t.Fatal(err)
	}
}

func TestValuesPassByteForByte(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with("Raftboard-As: ann")
		for i, value := range []string{`null`, `""`, `{}`, `1.10`, `12345678901234567890123`, " {\"b\": 1,\r\n\t\"a\":\"<\\u00e9é&>\"}\n"} {
			key := fmt.Sprint("/keys/results/ann/", i)
			c.call(200, "PUT "+key, value, "Content-Type: application/x-www-form-urlencoded")
			if got := c.call(200, "GET "+key+"?raw", "").body; got != value {
				t.Errorf("?raw gave %q for %q", got, value)
			}
			for _, read := range []string{key, key + "@1", "/keys?values", fmt.Sprint("/history/results/ann/", i), "/events?values"} {
				if got := c.call(200, "GET "+read, "").body; !strings.Contains(got, `"value":`+value) {
					t.Errorf("%s lacks %q: %s", read, value, got)
				}
			}
		}
		c.call(200, "PUT /keys/results%2Fann%2FCase", "\uFEFF[1]")
		c.call(200, "GET /keys/results/ann/Case", "").want(`{"value":[1],"bytes":3}`)
		c.call(404, "GET /keys/results/ann/case", "").want(`{"code":"not_found","key":"results/ann/case"}`)
		c.call(200, "HEAD /keys/results/ann/Case?raw", "").wantHeader("Content-Length", "3")
		c.call(400, "PUT /keys/draft", "").want(`{"detail":"~empty"}`)
		c.call(400, "POST /append/facts/cron", "backup done").want(`{"code":"bad_encoding","hint":"~?text"}`)
		c.call(200, "POST /append/facts/cron?text&summary=s&source=cron&cite=results/ann/0", "backup \"done\"\n")
		c.call(200, "GET /keys/facts/cron", "").want(`{"value":"backup \"done\"\n","count":1,"summary":"s","source":"cron","cites":["~results/ann/0@1"]}`)
		for range 2 {
			c.call(200, "POST /append/findings/a?unique", "1").want(`{"version":1}`)
		}
	})
}

func TestConditionsDecideWhetherAWriteHappens(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with("Raftboard-As: ann")
		const key = " /keys/results/ann/a"
		c.call(412, "PUT"+key, "0", "If-Match: *")
		c.call(412, "PUT"+key, "0", "If-Match: 1").want(`{"hint":"~If-None-Match"}`)
		first := c.call(200, "PUT"+key, "1", "If-None-Match: *").Header.Get("ETag")
		c.call(304, "GET"+key, "", `If-None-Match: "7", W/`+first).wantHeader("ETag", first)
		c.call(412, "PUT"+key, "0", "If-None-Match: *")
		c.call(409, "PUT"+key, "0").want(`{"outcome":"conflict","value":1,"hint":"~If-Match: 1"}`)
		c.call(200, "PUT"+key, "2", "If-Match: "+first)
		c.call(200, "GET"+key, "", "If-None-Match: "+first)
		for _, method := range []string{"GET", "DELETE"} {
			c.call(412, method+key, "", "If-Match: "+first).want(`{"version":2}`)
		}
		c.call(412, "PUT"+key, "0", "If-Match: "+first).want(`{"version":2,"your_version":1,"value":2}`)
		c.call(409, "PUT"+key+"?if_version=1", "0")
		c.call(200, "POST /report-conflict/results/ann/a", `{"version":2,"attempts":4}`)
		c.call(200, "GET /stats", "").want(`{"persistent_conflicts":1}`)
		c.call(200, "PUT"+key+"?if_version=*", "3")
		c.call(200, "PUT"+key, "4", "If-Match: *").want(`{"version":4,"results":null}`)
		for _, header := range []string{"If-Match:", `If-Match: ""`, "If-Match: 0", "If-None-Match: 3", "If-None-Match: *"} {
			c.call(400, "DELETE"+key, "", header)
		}
		c.call(400, "DELETE"+key+"?if_version=", "")
		c.call(400, "DELETE"+key+"?if_version=0", "")
		c.call(400, "DELETE"+key+"?if_version=4", "", "If-Match: 4")
		c.call(200, "DELETE"+key, "", "If-Match: 4")
		c.call(404, "GET"+key, "").want(`{"version":5}`)
		c.call(412, "PUT"+key, "0", "If-Match: 4").want(`{"hint":"~If-None-Match"}`)
		c.call(200, "GET /history/results/ann/a?limit=2", "").want(`{"versions":[{"deleted":true},{"value":4}],"has_more":true}`)
		c.call(200, "GET /history/results/ann/a?before_version=2", "").want(`{"versions":[{"value":1}],"has_more":false}`)
		c.call(400, "DELETE /keys/draft", "").want(`{"hint":"~If-Match"}`)
	})
}

func TestAnInvalidationIsNotHiddenBehindA304(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		tag := c.call(200, "PUT /keys/draft", "1", "Raftboard-As: ann").Header.Get("ETag")
		if _, err := c.Dial("ann").Board("").Invalidate(t.Context(), "draft", "typo"); err != nil {
			t.Fatal(err)
		}
		c.call(200, "GET /keys/draft", "", "If-None-Match: "+tag).want(`{"invalidated":{"reason":"typo"}}`)
		c.call(200, "GET /keys?values", "").want(`{"keys":[{"invalidated":{"reason":"typo"}}]}`)
	})
}

func TestTagsAndCursorsOfAReplacedBoardAreRefused(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		fill := func() *reply {
			c.createSharedBoard()
			c.call(200, "PUT "+sharedBoard+"/keys/b", "1")
			return c.call(200, "PUT "+sharedBoard+"/keys/a", "1")
		}
		old := fill()
		page := c.call(200, "GET "+sharedBoard+"/keys?limit=1", "").text("cursor")
		events := c.call(200, "GET "+sharedBoard+"/events", "").text("cursor")
		fill()
		c.call(412, "PUT "+sharedBoard+"/keys/a", "2", "If-Match: "+old.Header.Get("ETag")).want(`{"code":"reset"}`)
		c.call(412, "PUT "+sharedBoard+"/keys/a", "2", "If-Match: "+old.Header.Get("ETag"), "Raftboard-Agent: ann")
		c.call(200, "GET "+sharedBoard+"/keys/a", "", "If-None-Match: "+old.Header.Get("ETag")).want(`{"value":1}`)
		c.call(410, "GET "+sharedBoard+"/keys/a", "", "Raftboard-Incarnation: "+old.text("incarnation"))
		c.call(410, "GET "+sharedBoard+"/keys?cursor="+page, "")
		c.call(410, "GET "+sharedBoard+"/events", "", "Last-Event-ID: "+events, acceptStream)
	})
}

func TestPagesOfAPrefixShowOneRevision(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for _, query := range []string{"limit=1", "limit=2&values", "limit=1&values&stale"} {
			c.createSharedBoard()
			for _, key := range []string{"a", "a-b", "a/1", "a/2/deep", "a/3", "b"} {
				c.call(200, "PUT "+sharedBoard+"/keys/"+key, "1")
			}
			list := "GET " + sharedBoard + "/keys?prefix=a&" + query
			page := c.call(200, list, "")
			c.call(200, "DELETE "+sharedBoard+"/keys/a/3?if_version=1", "")
			c.call(200, "PUT "+sharedBoard+"/keys/a/4", "1")
			got := page.column("keys", "key")
			for page.text("cursor") != "" {
				page = c.call(200, list+"&cursor="+page.text("cursor"), "")
				got = append(got, page.column("keys", "key")...)
			}
			if !slices.Equal(got, []string{"a", "a/1", "a/2/deep", "a/3"}) {
				t.Errorf("%s listed %v", query, got)
			}
			c.call(200, list+"&after=a/2/deep", "").want(`{"keys":[{"key":"a/4"}]}`)
		}
		for i := range 3 {
			c.call(200, "POST /append/questions", fmt.Sprint(i))
		}
		page := c.call(200, "GET /keys?prefix=questions&values&limit=2", "").want(`{"keys":[{"value":0},{"value":1}]}`)
		c.call(200, "GET /keys?prefix=questions&values&cursor="+page.text("cursor"), "").want(`{"keys":[{"value":2}],"cursor":null}`)
		c.call(200, "GET /keys?prefix=facts", "").want(`{"keys":[]}`)
		c.call(409, "GET /keys?prefix=typo", "").want(`{"code":"undeclared_namespace"}`)
	})
}

// column returns one member of each element of an array.
func (r *reply) column(array, member string) (texts []string) {
	for _, element := range r.get(array).([]any) {
		texts = append(texts, fmt.Sprint(element.(map[string]any)[member]))
	}
	return texts
}

func TestARetryOnAnotherNodeGetsTheFirstAnswer(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		c = c.with("Raftboard-Agent: ann")
		for i, request := range [][2]string{
			{"PUT /keys/draft", "1"}, {"DELETE /keys/draft?if_version=1", ""}, {"POST /append/facts/a", "1"},
			{"POST /txn", `{"ops":[{"claim":{"key":"claims/a"}}]}`},
			{"POST /memory", `{"command":"append","path":"/shared_memory/log","text":"a"}`},
			{"POST /tools/bb_append", `{"key":"facts/b","content":"a","summary":"a"}`},
		} {
			c := c.with(fmt.Sprint("Idempotency-Key: k", i))
			first := c.call(200, request[0], request[1]).wantHeader("Idempotent-Replayed", "")
			again := c.at(1).call(200, request[0], request[1]).wantHeader("Idempotent-Replayed", "true").wantHeader("ETag", first.Header.Get("ETag"))
			for _, member := range []string{"rev", "version", "results.0.lease"} {
				if again.text(member) != first.text(member) {
					t.Errorf("%s was replayed as %s", first.body, again.body)
				}
			}
			c.at(2).call(400, "POST /append/facts/a", "2").want(`{"code":"request_id_reused"}`)
		}
	})
}

func TestATxnAppliesAllOrNothing(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const ops = `"ops":[{"append":{"key":"facts/a","value":null}},{"set":{"key":"draft","value":[1, 2.0],"if_version":0}}]}`
		c.call(409, "POST /txn", `{"guards":[{"exists":"draft"}],`+ops).want(`{"failed_guard":0}`)
		c.call(200, "POST /txn", `{`+ops).want(`{"results":[{"key":"facts/a"},{"key":"draft"}]}`)
		c.call(409, "POST /txn", `{`+ops).want(`{"failed_op":1}`)
		c.call(200, "GET /keys?values", "").want(`{"keys":[{"bytes":8},{"bytes":4}]}`)
		c.call(400, "POST /txn", `{"ops":[{"claim":{"key":"claims/a"}}]}`).want(`{"hint":"~Raftboard-Agent"}`)
	})
}

func TestWritesUnderALeaseEndWithIt(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with("Raftboard-As: ann")
		handle := c.call(200, "POST /txn", `{"ops":[{"claim":{"key":"claims/a"}}]}`, "Raftboard-Agent: ann").text("results.0.lease")
		for _, status := range []int{200, 409} {
			c.call(status, "PUT /keys/claims/a?if_version=*&lease="+handle, "1")
			c.call(status, "POST /append/facts/a?lease="+handle, "1")
			c.call(200, "PUT /keys/results/ann/part?for_claim="+handle, "1")
			c.call(status, "DELETE /keys/results/ann/part?lease="+handle, "")
			c.call(status, "POST /txn?lease="+handle, `{"ops":[{"append":{"key":"facts/a","value":1}}]}`)
			c.call(0, "POST /txn?lease="+handle, `{"ops":[{"release":{"key":"claims/a","generation":1}}]}`)
		}
		c.call(200, "GET /keys/results/ann/part", "").want(`{"late":true,"for_claim":{"key":"claims/a"}}`)
		c.call(200, "GET /keys/claims/a", "").want(`{"lease":{"state":"free"}}`)
		c.call(400, "POST /append/facts/a?lease=", "1").want(`{"field":"lease"}`)
	})
}

func TestOnlyStaleReadsAnswerWithoutAMajority(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		c = c.at(c.Follower()).with("Raftboard-Agent: ann")
		rev := c.call(200, "PUT /keys/draft", "1").text("rev")
		c.call(200, "GET /keys/draft", "").wantHeader("Raftboard-Stale", "").wantHeader("Raftboard-Rev", rev)
		c.Isolate(c.node)
		for _, read := range []string{"/keys/draft?", "/keys?", "/history/draft?", "/events?", "/view?pattern=draft&", "/schema?", "/stats?", "/prompt?"} {
			c.call(503, "GET "+read, "")
			c.call(200, "GET "+read+"stale", "").wantHeader("Raftboard-Stale", "true").wantHeader("Raftboard-Rev", rev)
		}
		c.call(200, "GET /keys/draft?at_least="+rev, "")
		c.call(503, "GET /keys/draft?at_least=99", "")
	})
}

func TestAWriteRefusesAConditionThatItCannotCheck(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.createSharedBoard()
		c.call(400, "POST /append/facts/a", "1", "If-Match: 9").want(`{"field":"If-Match"}`)
		c.call(400, "POST /txn", threeAppends, "If-None-Match: *")
		c.call(400, "DELETE "+sharedBoard, "", "If-Match: 9")
		c.call(200, "GET /keys", "", "If-None-Match: 1").want(`{"keys":[]}`)
	})
}

func TestRefusalsSpeakOfWhatTheRequestSent(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /phases", `{"phases":[{"id":"p"}]}`)
		c.call(400, "POST /phases/p/lock", `{"ttl_ms":0}`, "Raftboard-Agent: ann").want(`{"field":"ttl_ms","message":"~ttl_ms"}`)
		c.call(404, "PUT /keys/draft?loop=l-0000000000000000", "1").want(`{"hint":"~POST /loops"}`)
	})
}

func TestAPrefixMayBeAKeyWithNoRoomBelowIt(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.createSharedBoard()
		for _, key := range []string{"a/b/c/d/e/f/g/h", strings.Repeat(strings.Repeat("k", 50)+"/", 5) + "k"} {
			c.call(200, "PUT "+sharedBoard+"/keys/"+key, "1")
			c.call(200, "GET "+sharedBoard+"/keys?wait_ms=1&prefix="+key, "").want(`{"keys":[{"key":"` + key + `"}]}`)
		}
	})
}

func TestAnAbsentKeyNamesTheRevisionToWaitFrom(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		rev := c.call(200, "POST /append/facts/a", "1").text("rev")
		c.call(404, "GET /keys/draft", "").wantHeader("Raftboard-Rev", rev)
		c.call(200, "PUT /keys/draft", "1")
		c.call(200, "GET /keys/draft?after_rev="+rev, "").want(`{"outcome":"ok"}`)
	})
}

func TestAUniqueAppendNeedsAUniqueNamespace(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(0, "POST /append/questions?unique", "1").want(`{"code":"wrong_mode","message":"~not in a unique namespace","hint":"~leave out unique"}`)
		c.call(404, "GET /keys/questions", "")
		c.call(0, "POST /append/unknown/a?unique", "1").want(`{"code":"undeclared_namespace"}`)
	})
}
