package httpapi_test

import (
	"fmt"
	"testing"
	"time"
)

func TestEachVersionOfAFileCanBeReadAlsoAfterItsDeletion(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(404, "GET /history/file:f-1", "")
		c.call(200, "POST /memory", `{"command":"create","path":"/shared_memory/a.md","file_text":"one"}`, "Raftboard-As: ann", "Raftboard-Agent: ann")
		c.call(200, "POST /memory", `{"command":"str_replace","path":"/shared_memory/a.md","old_str":"one","new_str":"two"}`, "Raftboard-As: bob", "Raftboard-Agent: bob")
		c.call(200, "GET /files/f-1", "", "Raftboard-As: bob", "Raftboard-Agent: bob")
		c.call(200, "POST /memory", `{"command":"rename","old_path":"/shared_memory/a.md","new_path":"/shared_memory/b.md"}`, "Raftboard-As: bob", "Raftboard-Agent: bob")
		c.call(200, "GET /files/f-1", "", "Raftboard-As: bob", "Raftboard-Agent: bob")
		c.call(200, "POST /memory", `{"command":"delete","path":"/shared_memory/b.md"}`, "Raftboard-As: bob", "Raftboard-Agent: bob")

		c.call(200, "GET /history/file:f-1?limit=2", "").want(`{"has_more":true,"oldest_version":1,
			"versions":[{"version":4,"deleted":true},{"version":3,"value":"two","summary":"/shared_memory/b.md"}]}`)
		c.call(200, "GET /history/file:f-1?before_version=3", "").want(`{"has_more":false,"versions":[{"version":2,"author":"bob"},{"version":1}]}`)
		c.call(200, "GET /keys/file:f-1@1", "").want(`{"value":"one","author":"ann","summary":"/shared_memory/a.md"}`)
		c.call(404, "GET /keys/file:f-1@4", "")
		c.call(404, "GET /keys/file:f-1@9", "")
		c.call(400, "GET /history/file:f-1?at_rev=1", "")
	})
}

func TestAVersionOfAPhaseIsReadAsItWasOrNotAtAll(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /phases", `{"phases":[{"id":"draft"}]}`)
		c.call(200, "GET /history/phase:draft", "").want(`{"versions":[]}`)
		for read := range 101 { // one more than the board keeps
			c.call(200, "POST /phases/draft/write", fmt.Sprintf(`{"patch":{"n":%d},"version_read":%d}`, read+1, read))
		}
		c.call(200, "GET /keys/phase:draft@2", "").want(`{"key":"phase:draft","version":2,"value":{"n":2}}`)
		c.call(404, "GET /keys/phase:draft@1", "")
		c.call(200, "GET /history/phase:draft?limit=1", "").want(`{"versions":[{"version":101}],"has_more":true,"oldest_version":2}`)
		c.call(404, "GET /history/phase:other", "")
	})
}

func TestListingVersionsWithoutValuesMakesNobodyTheirReader(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "PUT /keys/draft", `"one"`)
		c.call(200, "POST /memory", `{"command":"create","path":"/shared_memory/a.md","file_text":"one"}`, "Raftboard-As: eve", "Raftboard-Agent: eve")
		for _, name := range []string{"draft", "file:f-1"} {
			c.call(200, "GET /history/"+name+"?values=false", "", "Raftboard-As: ann").want(`{"versions":[{"version":1,"value":null,"bytes":5}]}`)
			c.call(200, "GET /history/"+name, "", "Raftboard-As: bob").want(`{"versions":[{"value":"one"}]}`)
			time.Sleep(time.Minute) // on the test's own clock, until the node has stored the reads
			c.call(200, "GET /readers?ref="+name+"@1", "").want(`{"readers":[{"principal":"bob"}]}`)
		}
	})
}
