package toolset_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

func (m *model) hearsNothing() {
	m.t.Helper()
	if text := m.answer("bb_list", "{}").Text; strings.Contains(text, "News") {
		m.t.Errorf("unexpected news: %s", text)
	}
}

func TestAClaimWarnsOfAnInvalidatedCause(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		b := bob.Client.Board("")
		must(b.AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: "check", On: "findings/*", Post: "claims/check-",
			Event: boardpb.TriggerEvent_TRIGGER_EVENT_INVALIDATED}))
		bob.find("findings/a", "wrong")
		must(b.Invalidate(t.Context(), "findings/a@1", hostileText))
		const warning = `>\nWarning: the input claims/check-3@1 rests on invalidated findings/a@1`
		item := must(lease.Parse(ann.call("ok", aLease+`.*`+warning, `bb_claim {"next":"claims/*"}`)))
		ann.hearsNothing()
		bob.call("ok", `rests on invalidated findings/a@1`, `bb_claims {"keys":["claims/check-3"]}`)
		ann.Item = &item
		ann.call("ok", warning, `bb_claim {}`)
	})
}

func TestWhoeverReliedOnAnInvalidatedRecordHearsOfItOnce(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		b := bob.Client.Board("")
		bob.find("findings/a", "wrong")
		bob.find("findings/b", "so", "findings/a")
		ann.find("findings/c", "therefore", "findings/b")
		began, woken := time.Now(), make(chan string)
		go func() { woken <- ann.answer("bb_inbox", `{"wait":40}`).Text }()
		synctest.Wait()
		must(b.Invalidate(t.Context(), "findings/a@1", hostileText))
		if text := <-woken; !strings.Contains(text, "findings/a@1 by bob (used in findings/c@1)") || time.Since(began) > 5*time.Second {
			t.Errorf("after %v: %s", time.Since(began), text)
		}
		ann.hearsNothing()
		bob.hearsNothing()

		ann.find("findings/late", "it was true when I read it", "findings/a")
		ann.call("ok", `News: .*findings/a@1 by bob .used in findings/late@1`, `bb_list {}`)

		bob.post("claims/a", `"dig"`)
		ann.call("ok", aLease, `bb_claim {"next":"claims/*"}`)
		must(b.Invalidate(t.Context(), "claims/a@1", "no"))
		ann.call("ok", `News: .*claims/a@1 by bob .used in claims/a\)`, `bb_list {}`)
		ann.hearsNothing()
	})
}

func TestAWriterIsWarnedThatItCitesAnInvalidatedRecord(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		bob.find("findings/a", "wrong")
		must(bob.Client.Board("").Invalidate(t.Context(), "findings/a@1", hostileText))
		ann.call("ok", `\nWarning: findings/b@1 rests on invalidated findings/a@1`, `bb_append {"key":"findings/b","content":"so","summary":"so","cites":["findings/a@1"]}`)
		ann.post("claims/a", `"x"`)
		held := ann.call("ok", aLease, `bb_claim {"key":"claims/a"}`)
		ann.call("ok", `\nWarning: results/ann/claims/a@1 rests on invalidated findings/a@1`,
			`bb_finish {"lease":%q,"action":"save","content":"half","cites":["findings/a@1"]}`, held)
	})
}
