package httpapi_test

import (
	"regexp"
	"strings"
	"testing"

	"raftboard/transport/clustertest"
)

func TestARefusedToolCallIsAProblemWithTextForTheModel(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		basic, all := c.call(200, "GET /tools", "").column("tools", "name"), c.call(200, "GET /tools?toolsets=all", "").column("tools", "name")
		if len(basic) != 22 || len(all) <= len(basic) {
			t.Errorf("the default tools are %v, and all are %v", basic, all)
		}
		c.call(200, "POST /tools/bb_list", "")
		c.call(200, "POST /tools/bb_claim", `{"key":"claims/a"}`, "Raftboard-Agent: ann").want(`{"text":"~lease: "}`)
		c.call(409, "POST /tools/bb_claim", `{"key":"claims/a"}`, "Raftboard-Agent: bob").want(`{"outcome":"held","text":"~bb_"}`)
		c.call(409, "POST /tools/bb_claim", `{"next":"claims/none-*"}`, "Raftboard-Agent: bob").want(`{"outcome":"timeout"}`)
		c.call(200, "POST /tools/bb_lock", `{"paths":["a.go"]}`, "Raftboard-Agent: ann").want(`{"text":"~until your claim of claims/a ends"}`)
		c.call(200, "POST /tools/bb_steer", `{"action":"pause","keys":["claims/x*"]}`)
		c.call(200, "POST /items/release", `{"key":"claims/a"}`)
		c.call(200, "POST /tools/bb_inbox", `{"wait":45}`, "Raftboard-Agent: ann").want(`{"text":"~News: You no longer hold claims/a"}`)
		c.call(400, "POST /tools/bb_read", `{"key":`).want(`{"code":"bad_request","text":"~input"}`)
		c.call(400, "POST /tools/bb_guess", `{}`).want(`{"text":"~bb_list"}`)
		c.call(400, "POST /tools/mem_wait", `{}`).want(`{"hint":"~Raftboard-Agent","text":null}`)
	})
}

func TestEachSessionOfANameHearsTheNewsOnce(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		const list = "POST /tools/bb_list"
		hears := func(s *session, line, want string) {
			t.Helper()
			_, news, _ := strings.Cut(s.call(200, line, "").text("text"), "\nNews: ")
			if !regexp.MustCompile(want).MatchString(news) {
				t.Errorf("%v at %s heard %q, want %s", s.headers, line, news, want)
			}
		}
		lead, c := c.with("Raftboard-As: lead"), c.with("Raftboard-As: team")
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		inLoop := list + "?loop=" + newSyncer(c, 1).loops[0]
		hears(ann, list, "^$")
		c.call(200, "POST /items", itemA)
		bob.call(200, "POST /claims", claimNext)
		c.call(200, "POST /items/cancel", `{"key":"claims/a"}`)
		lead.call(200, "POST /tools/bb_write", `{"key":"plan","content":"stop","summary":"s","expected_version":0}`)

		hears(c, list, "^The plan has changed")
		hears(ann, list, "^The plan has changed")
		hears(c, inLoop, "^The plan has changed")
		hears(bob.at(1), list, "^You no longer hold claims/a.*The plan has changed")
		for _, s := range []*session{c, ann.at(1), bob.at(2), c.with("Raftboard-Agent: new")} {
			hears(s, list, "^$")
		}
		hears(c, inLoop, "^$")
	})
}
