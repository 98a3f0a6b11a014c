package httpapi_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

func TestAMistakenRequestIsToldItsNextStep(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "PUT /keys/draft", "1")
		for _, test := range [][3]string{
			{"POST /set/a", "1", "GET and PUT /keys/KEY"},
			{"POST /enqueue/jobs", "1", "enqueue: POST /items"},
			{"POST /queues/emails/pause", "", "pause: POST /queues"},
			{"POST /expire/draft", "", "keys do not expire"},
			{"GET /histroy/draft", "", "did you mean /history?"},
			{"GET /keys?limt=1", "", "did you mean limit?"},
			{"POST /items", `{"queue":"claims"}`, "use one of: "},
			{"GET /keys/facts/*", "", "GET /keys?pattern="},
			{"POST /items", `{"key":"claims/https://a.test","value":1}`, "hash"},
			{"POST /items", `{"key":"claims","value":1}`, "name of a queue"},
			{"GET /results?pattern=claims", "", "claims/**"},
			{"PUT /keys/draft", "2", "If-Match"},
		} {
			if hint := c.call(0, test[0], test[1]).text("hint"); !strings.Contains(hint, test[2]) {
				t.Errorf("%s %s gets the hint %q, want %q in it", test[0], test[1], hint, test[2])
			}
		}
	})
}

func TestTheSuggestedNamespaceLetsTheRequestSucceed(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /namespaces", `{"pattern":"team/a/**","mode":"shared"}`)
		c.call(200, "POST /namespaces", `{"pattern":"team/b/**","mode":"shared"}`)
		for _, test := range [][3]string{
			{"PUT /keys/greeting", "1", `{"pattern":"greeting","mode":"shared"}`},
			{"POST /append/log/a/b", "1", `{"pattern":"log/**","mode":"append"}`},
			{"POST /items", `{"to":"emails","value":1}`, `{"pattern":"emails/**","mode":"leased"}`},
			{"POST /items", `{"to":"team/jobs","value":1}`, `{"pattern":"team/jobs/**","mode":"leased"}`},
			{"POST /items", `{"items":[{"key":"a/1","value":1}]}`, `{"pattern":"a/**","mode":"leased"}`},
		} {
			c.call(409, test[0], test[1]).want(`{"hint":"~POST /namespaces","add_namespace":` + test[2] + `}`)
			c.call(200, "POST /namespaces", test[2])
			c.call(200, test[0], test[1])
		}
		c.call(409, "POST /items", `{"key":"emails","value":1}`).want(`{"add_namespace":null}`)
		c.call(409, "GET /history/other/a", "").want(`{"add_namespace":null}`)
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
		c.call(400, "POST /items", "--x", "Content-Type: multipart/form-data; boundary=x").want(`{"hint":"~curl -T FILE"}`)
	})
}
