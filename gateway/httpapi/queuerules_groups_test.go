package httpapi_test

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestForecastsAndStallsKnowAGroupAtItsLimit(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const each = `{"pattern":"claims/*/**","each":true,`
		c.call(200, "POST /items", `{"key":"claims/slow/1","value":1}`)
		c.postItems(numberedItems("claims/slow/p", 2)...)
		c.postItems(numberedItems("claims/fast/p", 2)...)
		c.call(200, "POST /queues", each+`"rate":{"count":1,"per_ms":3600000}}`)
		c.call(200, "POST /queues", each+`"group":"fast","rate":{"count":0}}`).want(`{"rules":[{"each":{"overrides":1}},{"group":"fast","own":["rate"],"rate":null}]}`)
		c.attempt("claims/slow/1", "complete", `{}`)
		forecast := c.call(200, "GET /forecast?pattern=claims/*/**", "").want(`{"queues":[{"rule":"claims/slow/**","held_back":"rate_limit"}]}`)
		if ms, _ := strconv.Atoi(forecast.text("queues.0.time_left_ms")); ms < 7_190_000 || ms > 7_200_000 {
			t.Errorf("two items at one an hour take two hours: %s", forecast.body)
		}

		c.call(200, "POST /queues", each+`"group":"fast","budget":"usd=0"}`)
		c.call(200, "GET /forecast?pattern=claims/*/**", "").want(`{"queues":[{"unknown":"paused","partly":true,"rule":"claims/fast/**","held_back":"budget"}]}`)
		c.call(200, "GET /queue?pattern=claims/*/**", "").want(`{"rules":[{"holds_back":null},{"group":"fast","holds_back":"budget"}]}`)
		time.Sleep(time.Minute) // whoever has just finished an item counts as a worker
		c.call(200, getUnserved, "").want(`{"unserved":[{"pattern":"claims/slow/**","items":2}]}`)

		c.call(200, "POST /queues", each+`"budget":"usd=0"}`)
		c.call(200, "GET /forecast?pattern=claims/*/**", "").want(`{"queues":[{"unknown":"paused","partly":null}]}`)
		c.call(200, "POST /triggers", `{"name":"stall","on":"claims/*/**","event":"stalled","stalled_for_ms":60000,"post":"claims/notice-"}`)
		time.Sleep(2 * time.Minute)
		const advice = `a budget is spent. Raise it: raftboard queue limit 'claims/*/**' --each --group 'fast' --budget usd=AMOUNT`
		if got := c.call(200, "GET /triggers", ""); !strings.Contains(got.body, advice) {
			t.Errorf("the notice does not name the group: %s", got.body)
		}
	})
}

func TestTheGroupsThatWaitLongForABudgetAreCountedOverAllPages(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const waiting = "GET /queues/groups?pattern=claims/*/**&waiting=true&limit=1"
		c.call(200, "POST /queues", `{"pattern":"claims/*/**","each":true,"budget":"usd=1/30d"}`)
		c.call(200, "POST /queues", `{"pattern":"claims/*/**","each":true,"group":"b-brief","budget":"usd=none/30d,usd=1/m"}`)
		for _, name := range []string{"a-idle", "b-brief", "c-waits", "d-waits"} {
			c.call(200, "POST /items", `{"key":"claims/`+name+`/1","value":1}`)
			c.attempt("claims/"+name+"/1", "complete", `{"report":{"counts":{"usd":1}}}`)
		}
		for _, name := range []string{"b-brief", "c-waits", "d-waits", "e-free"} {
			c.call(200, "POST /items", `{"key":"claims/`+name+`/2","value":1}`)
		}
		c.call(200, waiting, "").want(`{"groups":[{"group":"c-waits"}],"next":"c-waits","total":2}`)
		c.call(200, waiting+"&after=c-waits", "").want(`{"groups":[{"group":"d-waits"}],"next":null,"total":2}`)
	})
}

func TestGroupsComeInPages(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const groups = "GET /queues/groups?pattern=claims/*"
		c.call(409, groups, "")
		c.call(400, "POST /queues", `{"pattern":"claims/*","each":true,"group":"","max_running":1}`)
		c.call(200, "POST /queues", `{"pattern":"claims/*","each":true,"budget":"usd=1"}`)
		// Each of these is listed for another reason, and the done one for none.
		c.call(200, "POST /queues", `{"pattern":"claims/*","each":true,"group":"a-own","max_running":1}`)
		for _, name := range []string{"b-running", "c-done", "d-spent", "e-ready"} {
			c.call(200, "POST /items", `{"key":"claims/`+name+`","value":1}`)
		}
		c.call(200, "POST /claims", `{"key":"claims/b-running"}`)
		c.attempt("claims/c-done", "complete", `{}`)
		c.attempt("claims/d-spent", "complete", `{"report":{"counts":{"usd":1.5}}}`)
		c.call(200, groups+"&limit=2", "").want(`{"groups":[{"group":"a-own"},{"group":"b-running","running":1}],"next":"b-running"}`)
		c.call(200, groups+"&limit=2&after=b-running", "").want(`{"groups":[{"group":"d-spent"},{"group":"e-ready","counts":{"ready":1}}],"next":null}`)
		c.call(200, groups+"&spent=true", "").want(`{"groups":[{"group":"d-spent","has_budget":false,"budgets":[{"spent":1.5,"left":0}]}]}`)
		c.call(400, groups+"&limit=1001", "")
		c.call(400, "GET /queues/groups/a*?pattern=claims/*", "")

		// Erasing a customer's keys does not give its budget back.
		c.call(200, "POST /erase", `{"targets":["claims/d-spent"]}`)
		c.call(200, "GET /queues/groups/d-spent?pattern=claims/*", "").want(`{"has_budget":false}`)
	})
}
