package httpapi_test

import "testing"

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
