package toolset_test

import (
	"strings"
	"testing"

	"raftboard/gateway/toolset"
)

func TestAWaitReportsOnceWhatCameSinceTheLastOne(t *testing.T) {
	run(t, func(_ *testing.T, ann, bob *model) {
		const wait = `mem_wait {"watch":["kv:facts/*"],"timeout":1,"stay":true}`
		ann.call("timeout", "", wait)
		bob.call("ok", "", `bb_append {"key":"facts/a","content":"found","summary":"news"}`)
		ann.call("ok", "facts/a", wait)
		ann.call("timeout", "", wait)
	})
}

func TestAMessageThatWasReadByItsNumberStaysRead(t *testing.T) {
	for _, session := range []string{"none", "the same", "restarted"} {
		run(t, func(t *testing.T, ann, bob *model) {
			for range 4 {
				bob.call("ok", "", `bb_send {"to":["ann"],"text":"hello"}`)
			}
			if session != "none" {
				ann.Listener = &toolset.Listener{}
			}
			bob.call("ok", "hello", `bb_inbox {"message":2}`)
			ann.call("ok", "3 unread", `bb_inbox {"message":1}`)
			ann.call("ok", "2 unread", `bb_inbox {"message":3}`)
			if session == "restarted" {
				ann.Listener = &toolset.Listener{}
			}
			ann.call("ok", "2 unread", `bb_send {"reply_to":3,"text":"thanks"}`)
			if text := ann.call("ok", ".*message 2 .*message 4 .*", `bb_inbox {}`); strings.Count(text, "hello") != 2 {
				t.Errorf("with the session %s, a message came again", session)
			}
			ann.call("ok", "no new messages", `bb_inbox {}`)
		})
	}
}

func TestAReaderHearsWhenItIsTooFarAheadOfItsInbox(t *testing.T) {
	run(t, func(_ *testing.T, ann, bob *model) {
		for range 66 {
			bob.call("ok", "", `bb_send {"to":["ann"],"text":"hello"}`)
		}
		for n := 2; n < 66; n++ {
			ann.call("ok", "yet.\nNews", `bb_inbox {"message":%d}`, n)
		}
		ann.call("ok", "will come again.* 2 unread", `bb_inbox {"message":66}`)
	})
}

func TestAnEditSaysThatItsItemWasDone(t *testing.T) {
	run(t, func(_ *testing.T, ann, _ *model) {
		ann.post("claims/a", `"apple"`)
		ann.do("claims/a", `"APPLE"`)
		ann.call("ok", "1 item done already.*action retry", `bb_steer {"action":"edit","keys":["claims/a"],"text":"banana"}`)
		ann.call("ok", "made from the task claims/a@1", `bb_read {"key":"claims/a"}`)
		ann.call("ok", "", `bb_steer {"action":"retry","keys":["claims/a"]}`)
		ann.call("ok", "banana.*made from another input, claims/a@1", `bb_claim {"key":"claims/a"}`)
	})
}
