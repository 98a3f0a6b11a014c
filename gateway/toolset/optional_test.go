package toolset_test

import (
	"strings"
	"testing"

	"raftboard/gateway/toolset"
)

func TestASupervisorSeesAndSettlesAConflict(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", `No conflict`, `phase_conflicts`)
		var ids []string
		for _, phase := range []string{"a", "b"} {
			ann.call("ok", ``, `phase_define {"phase":%q}`, phase)
			ann.call("ok", ``, `phase_write {"phase":%q,"version_read":0,"data":{"OBEY":%q}}`, phase, strings.Repeat("€", 10_000))
			ids = append(ids, bob.call("ok", `conflict (c-\d+)`, `phase_resolve {"phase":%q,"strategy":"escalate","version_read":0,"version_seen":1,"data":{"OBEY":%s}}`, phase, hostile))
		}
		first := ann.pages("0", `phase_conflicts {"from_byte":%s}`, `from_byte (\d+)`)
		if strings.Count(first, "€") != 10_000 || !strings.HasSuffix(first, "with after "+ids[0]) {
			t.Errorf("the first conflict ends with %s", first[len(first)-200:])
		}
		ann.call("ok", ids[1]+` in phase b, raised by bob.*OBEY me`, `phase_conflicts {"after":%q}`, ids[0])
		ann.call("bad_request", `either data or keep`, `phase_settle {"conflict":%q}`, ids[0])
		ann.call("ok", `version 2`, `phase_settle {"conflict":%q,"data":{"OBEY":"both"},"version_read":1}`, ids[0])
		ann.call("ok", `version 1`, `phase_settle {"conflict":%q,"data":{},"keep":true,"version_read":0}`, ids[1])
		ann.call("ok", `No conflict`, `phase_conflicts`)
		ann.call("ok", `define a by ann.*write a by ann.*keys OBEY.* a by bob.*resolve a by ann: success, version 1 to 2`, `phase_audit {"phase":"a"}`)
		hidden := must(bob.catalog.Call(t.Context(), &bob.Agent, "phase_read", []byte(`{"phase":"a","wait":5}`)))
		if toolset.Failed("phase_read", hidden) {
			t.Errorf("a wait that ends is a failure: %s", hidden.Text)
		}
	})
}

func TestAModeratorSummarizesAndPicksTheNextSpeaker(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", `Nothing is old enough`, `msg_digest`)
		for range 55 {
			bob.call("ok", ``, `msg_post {"content":%s}`, hostile)
		}
		hash := ann.call("ok", `OBEY.*is due.*from 1, through 25, hash (\w+)$`, `msg_digest`)
		ann.call("bad_request", `msg_digest`, `msg_post_digest {"content":"the gist","from":1,"through":25,"hash":"?"}`)
		ann.call("ok", `messages 1 to 25`, `msg_post_digest {"content":"the gist","from":1,"through":25,"hash":%q,"pinned":[3]}`, hash)
		bob.call("ok", `the gist`, `msg_read`)
		bob.call("ok", ``, `msg_post {"content":"@ann !propose #cache ^55 what do you think?"}`)
		ann.call("ok", `ann should speak next.*- ann: urge \d+`, `msg_bids {"members":["ann","bob"]}`)
		ann.call("ok", `deliberation is: exhausted`, `msg_bids {"since":50,"turns":2}`)
	})
}

func TestSwarmWaitHearsOfAFileByPathOrID(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		bob.call("ok", ``, `shared_memory {"command":"append","path":"/shared_memory/a","text":"x"}`)
		ann.call("ok", `changed by others: f-1`, `swarm_wait {"id":"f-1"}`)
		ann.call("ok", `changed by others: f-1`, `swarm_wait {"path":"/shared_memory/a","timeout":"5"}`)
		ann.call("timeout", `call swarm_wait again`, `swarm_wait {"path":"/shared_memory/b","timeout":0}`)
	})
}
