package httpapi_test

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
)

var curlLine = regexp.MustCompile(`^curl (?:-X (\w+) )?'?http://[^/]+([^ ']+)'?(?: -d \$?'?([^']*)'?)?$`)

// followTry sends the requests of a problem's member try, wants each to succeed, and returns them in short.
func (c *session) followTry(refused *reply) string {
	c.t.Helper()
	var sent []string
	for command := range strings.SplitSeq(refused.text("try"), " && ") {
		m := curlLine.FindStringSubmatch(command)
		if m == nil {
			return "no command in " + refused.body
		}
		method, path, body := m[1], strings.TrimPrefix(m[2], "/v1/boards/default"), m[3]
		if method == "" {
			method = map[bool]string{true: "GET", false: "POST"}[body == ""]
		}
		c.call(200, method+" "+path, body)
		sent = append(sent, strings.TrimSpace(method+" "+path+" "+body))
	}
	return strings.Join(sent, "; ")
}

func TestAGuessedRequestIsAnsweredWithOneThatWorks(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for _, test := range [][3]string{
			{"PUT /keys/greeting", "hello", `POST /namespaces {"pattern":"greeting","mode":"shared"}; PUT /keys/greeting?text hello`},
			{"POST /set/user:1", "ann", `POST /namespaces {"pattern":"user/**","mode":"shared"}; PUT /keys/user/1?text ann`},
			{"PUT /keys/greeting", "2", `PUT /keys/greeting?if_version=1 2`},
			{"POST /keys/greeting?ttl=5", "3", `PUT /keys/greeting?if_version=2 3`},
			{"POST /kv", `{"key":"user/2","value":{"a":1}}`, `PUT /keys/user/2 {"a":1}`},
			{"POST /append/draft", "1", `PUT /keys/draft 1`},
			{"PUT /keys/facts/a", "a pool", `POST /append/facts/a?text a pool`},
			{"GET /get/greeting", "", `GET /keys/greeting`},
			{"GET /v1/kv/user:1", "", `GET /keys/user/1`},
			{"GET /v1/keys?limt=1", "", `GET /keys?limit=1`},
			{"GET /facts/a", "", `GET /keys/facts/a`},
			{"GET /histroy/facts/a", "", `GET /history/facts/a`},
			{"GET /keys/user/*", "", `GET /keys?pattern=user/*&values`},
			{"GET /list/user", "", `GET /keys?pattern=user/**`},
			{"GET /keys?prefix=cache/", "", `GET /keys`},
			{"DELETE /keys/user/*", "", `GET /keys?pattern=user/*`},
			{"DELETE /keys/greeting", "", `DELETE /keys/greeting?if_version=3`},
			{"GET /search?q=a+pool", "", `GET /find?text=a%20pool`},
			{"POST /search", `{"query":"pool"}`, `GET /find?text=pool`},
			{"POST /post/claims/a", "hi", `POST /items {"key":"claims/a","value":"hi"}`},
			{"POST /queues/emails", `{"to":"ann"}`, `POST /namespaces {"pattern":"emails/**","mode":"leased"}; POST /items {"to":"emails","value":{"to":"ann"}}`},
			{"POST /queues/emails/jobs", `1`, `POST /items {"to":"emails","value":1}`},
			{"POST /items", `{"key":"emails","value":1}`, `POST /items {"to":"emails","value":1}`},
			{"POST /items", `{"queue":"emails","data":1,"delay":"2s"}`, `POST /items {"to":"emails","value":1,"delay_ms":2000}`},
			{"POST /items", `{"items":[{"key":"a/1","value":1}]}`, `POST /namespaces {"pattern":"a/**","mode":"leased"}; POST /items {"items":[{"key":"a/1","value":1}]}`},
			{"GET /queues/emails", "", `GET /queue?pattern=emails/**`},
			{"GET /results/emails", "", `GET /results?pattern=emails/**`},
			{"GET /results?prefix=emails/", "", `GET /results?pattern=emails/**`},
			{"POST /items/cancel", `{"pattern":""}`, `POST /items/cancel {"pattern":"**","dry_run":true}`},
			{"DELETE /jobs/emails/", "", `POST /items/cancel {"pattern":"emails/**","dry_run":true}`},
			{"POST /retry/emails", "", `POST /items/retry {"pattern":"emails/**","dry_run":true}`},
			{"DELETE /jobs/a/1", "", `POST /items/cancel {"pattern":"a/1"}`},
			{"POST /pause/emails", "", `POST /queues {"paused":true,"pattern":"emails/**"}`},
			{"POST /queues/emails/resume", "", `POST /queues {"paused":false,"pattern":"emails/**"}`},
			{"GET /queues/emails/failed", "", `GET /failures?pattern=emails/**`},
			{"GET /stats/emails", "", `GET /queue?pattern=emails/**`},
			{"GET /status/emails", "", `GET /queue?pattern=emails/**`},
			{"GET /status/claims/a", "", `GET /why/claims/a`},
			{"GET /logs/claims/a", "", `GET /logs?key=claims/a`},
			{"POST /purge/emails", "", `POST /purge {"pattern":"emails/**","dry_run":true}`},
			{"GET /get/facts/a?version=1", "", `GET /keys/facts/a@1`},
			{"GET /search?q=pool&author=ann", "", `GET /find?text=pool`},
			{"GET /cited-by/facts/a@1", "", `GET /trace?ref=facts/a@1`},
			{"POST /messages", `{"to":"ann","message":"Stop"}`, `POST /inbox {"to":"ann","text":"Stop"}`},
			{"POST /send/ann", `"Stop"`, `POST /inbox {"to":"ann","text":"Stop"}`},
			{"GET /inbox/ann", "", `GET /inbox?name=ann`},
			{"GET /empty/emails/*", "", `GET /queue?pattern=emails/*`},
			{"DELETE /queues/emails/pause", "", `GET /queues`},
			{"POST /queues/emails/messages", "1", `POST /items {"to":"emails","value":1}`},
			{"POST /assign/claims/a", `{"to":"guest"}`, `POST /items/edit {"pattern":"claims/a","for":"guest"}`},
			{"POST /enqueue/emails", `{"queue":"emails","value":1}`, `POST /items {"to":"emails","value":1}`},
			{"GET /agents", "", `GET /who`},
			{"POST /claim", "", `POST /claims {"next":"claims/**"}`},
			{"POST /claims", `{"queue":"emails"}`, `POST /claims {"next":"emails/**"}`},
			{"POST /lock/deploy?ttl=30", "", `POST /locks {"paths":"deploy","ttl_ms":30000}`},
			{"GET /v1/health", "", `GET /v1/cluster`},
		} {
			if got := c.followTry(c.call(0, test[0], test[1])); got != test[2] {
				t.Errorf("%s %s leads to\n%s, want\n%s", test[0], test[1], got, test[2])
			}
		}
	})
}

func TestACorrectedRequestDoesNoHarmAndRepeatsNoSecret(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "PUT /keys/draft", "1")
		for line, body := range map[string]string{
			"PUT /keys/plan/a": `{"broken":`, "PUT /keys/draft?if_version=7": "2", "PUT /keys/draft?if_version=0": "2",
			"GET /close": "", "POST /purge": `{"pattern":"claims/*","only_mine":true}`, "POST /expire/draft": "", "DELETE /jobs/17": "",
			"POST /items/cancel": `{"pattern":"claims/*","by":"bob"}`, "GET /inbox?from=bob": "", "POST /send/ann": `{"text":"x`,
			"POST /pause/claims":      `{"paused":false}`,
			"POST /frobnicate/emails": "", "POST /pause": `{"queue":""}`,
		} {
			c.call(0, line, body).want(`{"try":null}`)
		}
		for _, body := range []string{strings.Repeat("long ", 10_000), "password=hunter2"} {
			c.call(400, "PUT /keys/plan/a", body).want(`{"try":"~ --data-binary @FILE"}`)
		}
		c.call(409, "PUT /keys/new/a", "1").want(`{"code":"undeclared_namespace","add_namespace":{"pattern":"new/**","mode":"shared"}}`)
	})
}

func TestACorrectedPostWaitsForItsResultAndAsksForANewIdempotencyKey(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(400, "POST /items", `{"to":"claims","value":1,"wait":5}`, "Idempotency-Key: a").
			want(`{"try":"~\"wait_ms\":5000,\"result\":true}","try_note":"~a new Idempotency-Key"}`)
	})
}

func TestNamespacesThatAreAddedAtOnceAllStay(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		var adding sync.WaitGroup
		for i := range 8 {
			adding.Go(func() {
				c.call(200, "POST /namespaces", fmt.Sprintf(`{"pattern":"n%d/**","mode":"shared"}`, i)).want(`{"added":true,"removed":null}`)
			})
		}
		adding.Wait()
		for i := range 8 {
			c.call(200, fmt.Sprintf("PUT /keys/n%d/a", i), "1")
		}
		c.call(200, "PUT /keys/draft", "1")
		c.call(200, "POST /namespaces", `{"pattern":"n0/**","mode":"shared"}`).want(`{"added":false}`)
		c.call(409, "POST /namespaces", `{"pattern":"n0/**","mode":"leased"}`).want(`{"code":"exists"}`)
		c.call(0, "POST /namespaces", `{"pattern":"n0/*","mode":"leased"}`).want(`{"code":"namespace_overlap"}`)
		c.call(200, "POST /namespaces", `{"pattern":"claims/a/**","mode":"leased"}`).want(`{"removed":["claims/*/**"]}`)
	})
}

func TestAGuessedHeaderOrFormIsPointedOut(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(400, "POST /append/facts/a", "1", "X-Agent: dave").want(`{"field":"X-Agent","hint":"~Raftboard-Agent"}`)
		c.call(400, "POST /txn", `{"ops":[{"append":{"key":"facts/a","value":1}}]}`, "X-Agent: dave").want(`{"field":"X-Agent"}`)
		c.call(400, "POST /tools/bb_append", `{"key":"facts/a","content":"1","summary":"1"}`, "X-Agent: dave").want(`{"field":"X-Agent"}`)
		c.call(200, "GET /counts", "", "X-Agent: dave")
		c.call(200, "POST /append/facts/a", "1", "X-Agent: dave", "Raftboard-Agent: dave").want(`{"header_note":null}`)
		for _, call := range [][2]string{{"PUT /keys/draft", "1"}, {"POST /items", `{"to":"claims","value":1}`}, {"POST /claims", `{"next":"claims/*"}`},
			{"POST /inbox", `{"to":"ann","text":"hi"}`}, {"GET /inbox", ""}} {
			c.call(200, call[0], call[1], "X-User: dave").want(`{"header_note":"~X-User"}`)
		}
		c.call(400, "POST /items", "--x", "Content-Type: multipart/form-data; boundary=x").want(`{"try_note":"~curl -T FILE"}`)
	})
}
