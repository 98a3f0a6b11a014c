package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestMessagesFormThreadsAndCarryADecision(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		ann.call(200, "POST /transcript", `{"content":"!evidence #cache reads are slow","label":"Ann"}`).want(`{"key":"msg:1","version":1}`)
		ann.call(200, "POST /transcript", `{"content":"!propose #cache ^1 add one, @bob","mentions":[{"offset":28,"text":"@bob"}],"parts":[{"n":1.10},{"n":2}]}`)
		bob.call(200, "POST /transcript", `{"content":"!support #cache >2 ^1 yes","to":2,"cites":["msg:1"]}`)
		bob.call(200, "POST /transcript", `{"kind":"event","parts":[{"tool":"ls"}],"desk":"ops"}`)
		bob.call(400, "POST /transcript", "").want(`{"field":"content"}`)

		c.call(200, "GET /transcript?thread=2&sidecar=true&fenced=true&nonce=abcdefgh", "").want(`{"text":"~abcdefgh","messages":[
			{"sidecar":{"traces":[{"kind":"propose"}],"mentions":[{"name":"bob"}],"parts":[{"n":1.10},{"n":2}]}},{"parent":2}]}`)
		c.call(200, "GET /transcript?before=2", "").want(`{"messages":[{"author":{"id":"ann","label":"Ann"}}]}`)
		c.call(200, "GET /transcript?desk=ops", "").want(`{"messages":[]}`)
		c.call(200, "GET /transcript?desk=ops&raw=true", "").want(`{"messages":[{"kind":"event"}]}`)
		c.call(200, "GET /transcript/threads", "").want(`{"threads":[{"root":2,"latest_author":"bob"}]}`)
		c.call(200, "GET /transcript/citations/4", "").want(`{"meaning":"other_conversation"}`)
		c.call(200, "GET /trace?ref=msg:1", "").want(`{"record":{"key":"msg:1"}}`)

		c.call(200, "GET /transcript/standings", "").want(`{"carried":["cache"],"standings":[{"supporters":["ann","bob"]}]}`)
		c.call(200, "GET /transcript/standings?threshold=3", "").want(`{"carried":[]}`)
		c.call(200, "GET /transcript/directory?at=1", "").want(`{"rows":[{"agent":"ann","topic":"cache"}]}`)
		c.call(400, "GET /transcript/directory?declare=ann", "").want(`{"field":"declare"}`)
		c.call(200, "GET /transcript/bids?since=0&member=cy&declare=cy%23cache=80&directory=true", "").want(`{"next":"cy","blind":true}`)
		c.call(400, "GET /transcript/bids?turns=3", "").want(`{"field":"turns"}`)
	})
}

func TestADeltaRepeatsUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann, bob := c.with("Raftboard-As: ann"), c.with("Raftboard-As: bob")
		token := func(r *reply) string { return fmt.Sprintf(`{"token":%q}`, r.text("token")) }
		c.call(200, "POST /transcript", `{"content":"one"}`)
		ann.call(409, "GET /transcript/delta", "").want(`{"code":"not_initialized","hint":"~/transcript/accept"}`)
		for _, reader := range []*session{ann, bob} {
			reader.call(200, "POST /transcript/accept", token(reader.call(200, "GET /transcript", "")))
		}
		c.call(200, "POST /transcript", `{"content":"two"}`)
		c.call(200, "POST /transcript", `{"content":"three"}`)
		ann.call(200, "POST /transcript/present", `{"sequence":3}`)
		saved := ann.call(200, "GET /transcript/state", "").want(`{"state":{"conversations":[{"watermark":1,"present_above_watermark":[3]}]}}`)
		delta := token(ann.call(200, "GET /transcript/delta", "").want(`{"messages":[{"content":"two"}]}`))
		ann.call(200, "POST /transcript/accept", delta, "Idempotency-Key: accept")
		synctest.Wait()
		time.Sleep(time.Minute) // the loop of the first attempt ends
		ann.call(200, "POST /transcript/accept", delta, "Idempotency-Key: accept").want(`{"replayed":true}`)
		ann.call(409, "POST /transcript/accept", delta).want(`{"outcome":"conflict"}`)
		ann.call(200, "GET /transcript/delta", "").want(`{"messages":[]}`)
		bob.call(200, "GET /transcript/delta", "").want(`{"messages":[{},{}]}`)

		ann.call(200, "DELETE /transcript/state", "")
		ann.call(409, "GET /transcript/delta", "")
		ann.call(400, "PUT /transcript/state", `{"state":{}}`)
		ann.call(200, "PUT /transcript/state", saved.body)
		ann.call(200, "GET /transcript/delta", "").want(`{"messages":[{"content":"two"}]}`)

		postMany(c, 2100)
		ann.call(409, "GET /transcript/delta", "").want(`{"reason":"gap_too_large","hint":"~catch_up"}`)
		ann.call(200, "GET /transcript/delta?catch_up=true", "").want(`{"more":true}`)
	})
}

// postMany posts a multiple of 30 messages.
func postMany(c *session, n int) {
	const op = `{"post":{"content":"hello"}}`
	for range n / 30 {
		c.call(200, "POST /txn", `{"ops":[`+strings.Repeat(op+",", 29)+op+`]}`)
	}
}

func TestDigestedMessagesAreArchivedInTwoSteps(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		postMany(c, 60)
		hash := c.call(200, "GET /transcript/digest", "").want(`{"due":true,"from":1,"through":30}`).text("hash")
		c.call(400, "POST /transcript/digest", `{"text":"greetings","from":1,"through":30,"hash":"xyz"}`).want(`{"field":"hash"}`)
		c.call(200, "POST /transcript/digest", `{"text":"greetings","from":1,"through":30,"hash":"`+hash+`"}`)
		c.call(200, "GET /transcript?window=100", "")
		c.call(400, "GET /transcript/archive?through=0", "")
		plan := c.call(200, "GET /transcript/archive?through=2", "").want(`{"messages":[{"content":"hello","archived_by":61},{}]}`)
		step, err := json.Marshal(plan.get("step"))
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			c.call(200, "POST /transcript/archive", string(step), "Idempotency-Key: archive").want(`{"messages":2}`)
		}
		c.call(200, "GET /transcript/archive?through=2", "").want(`{"messages":[],"step":null}`)
		c.call(200, "GET /transcript/citations/1", "").want(`{"meaning":"digested","by":61,"archived":true}`)
	})
}
