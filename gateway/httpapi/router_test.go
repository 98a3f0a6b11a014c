package httpapi_test

import (
	"strings"
	"testing"
)

func TestTheIndexListsEveryDocumentedRoute(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "GET /openapi.json", "").want(`{"openapi":"3.1.0"}`)
		served, _ := c.call(200, "GET /", "").get("routes").(map[string]any)
		for _, op := range operations {
			if served[op.Method+" "+op.Path] == nil {
				t.Errorf("%s %s is documented but not served", op.Method, op.Path)
			}
		}
		if len(served) != len(operations) {
			t.Errorf("%d routes are served, and %d documented", len(served), len(operations))
		}
	})
}

func TestBadRequestsAreRefusedByName(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for _, test := range []struct {
			status           int
			line, body, want string
		}{
			{404, "GET /v1/nothing", "", `{"code":"bad_request","hint":"~GET /"}`},
			{404, "GET /keys/", "", `{"hint":"~slash"}`},
			{404, "GET /v1//boards/default/keys", "", `{"hint":"~slash"}`},
			{404, "GET /v1/boards//keys", "", `{"field":"path"}`},
			{405, "POST /keys/draft", "1", `{"hint":"~DELETE, GET, HEAD, PUT"}`},
			{400, "PUT /keys/plan/../draft", "1", `{"code":"bad_key"}`},
			{400, "GET /keys/plan//a", "", `{"code":"bad_key"}`},
			{400, "GET /keys/%ff", "", `{"field":"key"}`},
			{400, "GET /v1/boards/%ff/keys", "", `{"field":"board"}`},
			{400, "GET /keys?limt=1", "", `{"field":"limt","hint":"~limit"}`},
			{400, "GET /keys?limit=1&limit=1", "", `{"field":"limit","detail":"~repeated"}`},
			{400, "GET /keys?limit=4294967296", "", `{"field":"limit"}`},
			{400, "GET /keys?values=maybe", "", `{"field":"values"}`},
			{400, "GET /keys?prefix=%zz", "", `{"field":"query"}`},
			{400, "GET /keys?prefix=a&pattern=b", "", `{"field":"prefix"}`},
			{400, "GET /keys?cursor=draft", "", `{"field":"cursor"}`},
			{400, "GET /keys", `{"limit":1}`, `{"field":"limit","hint":"~URL"}`},
			{400, "GET /keys?loop=a", "", `{"hint":"~prefix"}`},
			{409, "PUT /keys/facts/a", "1", `{"hint":"~POST /append/facts/a"}`},
			{400, "GET /view", "", `{"field":"pattern"}`},
			{400, "GET /prompt?face=other", "", `{"hint":"~mcp"}`},
			{400, "GET /events?kind=sett", "", `{"field":"kind"}`},
			{400, "GET /events?snapshot", "", `{"field":"snapshot"}`},
			{400, "GET /wait?wait_ms=600001", "", `{"field":"wait_ms"}`},
			{400, "GET /wait?wait_ms=18446744073710", "", `{"field":"wait_ms"}`},
			{400, "POST /wait?wait_ms=1", "", `{"hint":"~body"}`},
			{400, "POST /wait", `{"wait_ms":"1"}`, `{"field":"wait_ms"}`},
			{400, "POST /wait", `{"watch":[null]}`, `{"field":"watch[0]"}`},
			{400, "POST /wait", `{"watch":["\ud83d\ude00\\ud800","\ud800"]}`, `{"field":"watch[1]"}`},
			{413, "POST /wait", `{"watch":[` + strings.Repeat(`"",`, 100_000) + `""]}`, `{"field":"watch"}`},
			{400, "POST /report-conflict/draft", `{"version":null}`, `{"field":"version"}`},
			{400, "POST /txn", `[]`, `{"field":"body"}`},
			{400, "POST /txn", `{} {}`, `{"code":"bad_encoding","offset":3}`},
			{400, "POST /txn", `{“ops”:[]}`, `{"code":"bad_encoding","offset":1}`},
			{400, "POST /txn", "{\"\xe9\":1}", `{"detail":"~not UTF-8","offset":2}`},
			{400, "POST /txn", "\xff\xfe{\x00}\x00", `{"detail":"~UTF-16"}`},
			{400, "POST /txn", `{"ops":[],"ops":[]}`, `{"detail":"~repeated"}`},
			{400, "POST /txn", `{"ops":[{"set":{"Key":"a"}}]}`, `{"field":"ops[0].set.Key"}`},
		} {
			c.call(test.status, test.line, test.body).want(test.want).wantHeader("Content-Type", "application/problem+json")
		}
		c.call(415, "PUT /keys/draft", "1", "Content-Encoding: gzip")
		c.call(400, "PUT /keys/draft", "1", "Idempotency-Key: a", "Idempotency-Key: b")
	})
}
