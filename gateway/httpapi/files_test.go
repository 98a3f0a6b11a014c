package httpapi_test

import "testing"

func TestTwoAgentsEditAFileWithoutALostUpdate(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		const create = `{"command":"create","path":"/shared_memory/a.md","file_text":"one\ntwo\n"}`
		c.call(400, "POST /memory", create).want(`{"hint":"~Raftboard-Agent"}`)
		bob.call(200, "POST /notice", "")
		ann.call(200, "POST /memory", create).want(`{"outcome":"ok","version":1}`)
		bob.call(200, "POST /notice", "").want(`{"file":{"notice":"~f-1"}}`)
		if again := bob.call(200, "POST /notice", "").text("file.notice"); again != "" {
			t.Errorf("the notice came twice: %s", again)
		}
		bob.call(200, "HEAD /files/shared_memory/a.md", "")
		bob.call(409, "POST /memory", create).want(`{"outcome":"not_seen","text":"~view"}`)
		bob.call(200, "GET /files/shared_memory/a.md", "").want(`{"file":{"text":"one\ntwo\n"}}`)
		bob.call(200, "POST /memory", `{"command":"insert","path":"/shared_memory/a.md","insert_line":2,"insert_text":"three\n"}`)
		bob.call(400, "POST /memory", `{"command":"shred"}`).want(`{"code":"bad_request"}`)
		c.call(200, "GET /files", "").want(`{"file":{"files":[{"id":"f-1","version":2}]}}`)
		c.call(200, "GET /files/f-1?from_line=3", "").want(`{"file":{"text":"three\n"}}`)

		ann.call(200, "POST /wait", "").want(`{"outcome":"ok","field":"changed"}`)
		rev := ann.call(200, "POST /wait", `{"watch":["kv:draft"],"wait_ms":1000,"stay":true}`).want(`{"outcome":"timeout"}`).text("rev")
		bob.call(200, "PUT /keys/draft", "1")
		ann.call(200, "POST /wait", `{"watch":["kv:draft"],"after_rev":`+rev+`}`).want(`{"file":{"changed":["kv:draft@1"]}}`)
	})
}

func TestAnEarlierVersionOfAFileIsReadButDoesNotCountAsSeen(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		const create = `{"command":"create","path":"/shared_memory/a.md","file_text":"one\ntwo\n"}`
		ann.call(200, "POST /memory", create)
		ann.call(200, "POST /memory", `{"command":"str_replace","path":"f-1","old_str":"two","new_str":"three"}`)
		bob.call(200, "GET /files/f-1@1", "").want(`{"key":"file:f-1","version":1,"text":"one\ntwo\n"}`)
		bob.call(200, "GET /files/file:f-1@1?from_line=2", "").want(`{"text":"two\n"}`)
		bob.call(200, "POST /memory", `{"command":"view","path":"f-1@1"}`).want(`{"version":1,"text":"~two"}`)
		bob.call(409, "POST /memory", create).want(`{"outcome":"not_seen"}`)
		bob.call(404, "GET /files/f-1@3", "")
		bob.call(400, "GET /files/f-1@1?from_line=-2", "")
	})
}

func TestAViewShowsOnlyWhatOthersWrote(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /append/facts/a?text", "the port is 8972", "Raftboard-Agent: ann")
		c.call(200, "GET /view?pattern=facts/*&nonce=abcdefgh", "", "Raftboard-Agent: bob").want(`{"text":"~8972"}`).want(`{"text":"~abcdefgh"}`)
		c.call(200, "GET /view?pattern=facts/*", "", "Raftboard-Agent: ann").want(`{"shown":[]}`)
		c.call(200, "GET /prompt", "").want(`{"text":"~bb_claim"}`)
	})
}
