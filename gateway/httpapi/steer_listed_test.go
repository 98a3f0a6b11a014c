package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// listed makes a dry run, and returns the member if_match for the items with one of the effects.
func (c *session) listed(route, fields string, effects ...string) string {
	c.t.Helper()
	var answer struct {
		Items []struct{ Key, Etag, Effect string }
	}
	if err := json.Unmarshal([]byte(c.call(200, "POST /items/"+route, `{"dry_run":true,"list":true,`+fields+`}`).body), &answer); err != nil {
		c.t.Fatal(err)
	}
	var pairs []string
	for _, item := range answer.Items {
		if strings.Contains(strings.Join(effects, " "), item.Effect) {
			pairs = append(pairs, fmt.Sprintf("%q:%q", item.Key, item.Etag))
		}
	}
	return `"if_match":{` + strings.Join(pairs, ",") + `}`
}

func (c *session) finish(name string) {
	c.t.Helper()
	c.call(200, c.call(200, "POST /claims", `{"key":"claims/`+name+`"}`).leaseRoute("complete"), `{"result":1}`)
}

func TestIfMatchChangesOnlyWhatWasListed(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("same", "edited", "claimed", "gone")
		shown := c.listed("cancel", `"pattern":"claims/*"`, "changed")
		c.post("new")
		c.call(200, "POST /items/edit", `{"key":"claims/edited","priority":1}`)
		c.call(200, "POST /claims", `{"key":"claims/claimed"}`)
		c.finish("gone")
		c.call(200, "POST /purge", `{"pattern":"claims/gone"}`)
		for range 2 {
			c.call(409, "POST /items/cancel", `{`+shown+`}`, "Idempotency-Key: k").want(`{"field":"left_alone","changed":1,"stale":3}`)
		}
		c.call(200, "GET /claims?status=cancelled", "").want(`{"claims":[{"key":"claims/same"}]}`)
	})
}

func TestIfMatchRefusesOneItemThatHasChanged(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "other")
		for _, change := range []string{`"value":2`, `"priority":0`, `"delay_ms":60000`, `"for":"ann"`, `"needs":["claims/other"]`, `"after":["claims/other"]`} {
			shown := c.listed("edit", `"key":"claims/a","priority":5`, "changed")
			for range 2 {
				c.call(200, "POST /items/edit", `{`+shown+`,`+change+`}`, "Idempotency-Key: "+change[1:4]).want(`{"changed":1}`)
			}
			c.call(409, "POST /items/edit", `{`+shown+`,"value":"late"}`).want(`{"field":"etag","detail":"~has changed since"}`)
		}
	})
}

func TestAnETagOutlastsCheckpointsAndTheCommandsOwnEffects(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for part := range 10 {
			var names []string
			for i := range 250 {
				names = append(names, fmt.Sprintf("part-%d-%d", part, i))
			}
			c.post(names...)
		}
		c.call(200, "POST /items", `{"key":"claims/sum","value":1,"after":["claims/part-*"]}`)
		lease := c.call(200, "POST /claims", `{"key":"claims/part-0-0"}`).text("lease")
		shown := c.listed("cancel", `"pattern":"claims/*"`, "changed")
		c.call(200, "POST /append/facts/checkpoint?lease="+lease, `1`)
		for range 2 {
			c.call(200, "POST /items/cancel", `{`+shown+`}`, "Idempotency-Key: cancel").want(`{"changed":2501,"held":1}`)
		}
		shown = c.listed("retry", `"pattern":"claims/*","status":"cancelled"`, "changed")
		for range 2 {
			c.call(200, "POST /items/retry", `{`+shown+`,"status":"cancelled"}`, "Idempotency-Key: retry").want(`{"changed":2501}`)
		}
	})
}

func TestARetryWithIfMatchReachesNoOtherItem(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("part")
		c.finish("part")
		retry := c.listed("retry", `"key":"claims/part","status":"done"`, "changed") + `,"status":"done"`
		c.call(200, "POST /items", `{"key":"claims/sum","value":1,"needs":["claims/part"]}`)
		c.finish("sum")
		c.call(409, "POST /items/retry", `{`+retry+`}`).want(`{"field":"may_affect","key":"claims/sum"}`)
		c.call(200, "POST /items/retry", `{`+retry+`,"dry_run":true,"list":true,"dependents":true}`).
			want(`{"items":[{"key":"claims/part","effect":"changed"},{"key":"claims/sum","effect":"dependent"}]}`)
		for range 2 {
			c.call(200, "POST /items/retry", `{`+retry+`,"may_affect":["claims/sum"]}`, "Idempotency-Key: k").want(`{"changed":1,"outdated":1}`)
		}
	})
}

func TestALongListCountsEachItemOnce(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for i := range 600 {
			c.call(200, "POST /items", fmt.Sprintf(`{"items":[{"key":"claims/a%d","value":1},{"key":"claims/b%[1]d","value":1,"needs":["claims/a%[1]d"]}]}`, i))
			c.finish(fmt.Sprint("a", i))
			c.finish(fmt.Sprint("b", i))
		}
		retry := c.listed("retry", `"pattern":"claims/*","status":"done"`, "changed") + `,"status":"done","dependents":true`
		c.call(200, "POST /items/retry", `{`+retry+`,"dry_run":true,"list":true}`).want(`{"changed":1200,"dependents":null}`)
		c.call(200, "POST /items/retry", `{`+retry+`}`).want(`{"changed":1200,"dependents":null}`)
	})
}

func TestADryRunListsTheChildrenThatAJobWouldForget(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("job")
		claim := c.call(200, "POST /claims", `{"key":"claims/job"}`)
		c.call(200, "POST /items?lease="+claim.text("lease"), `{"key":"claims/part","value":1,"child":true}`)
		c.call(200, claim.leaseRoute("release"), `{}`)
		const withChild = `{"items":[{"key":"claims/job","effect":"changed"},{"key":"claims/part","effect":"child"}]}`
		c.call(200, "POST /items/edit", `{"key":"claims/job","value":2,"dry_run":true,"list":true}`).want(withChild)
		c.call(200, "POST /items/edit", `{"key":"claims/job","priority":2,"dry_run":true,"list":true}`).want(`{"items":[{"key":"claims/job"}]}`)
		c.finish("job")
		c.call(200, "POST /items/retry", `{"key":"claims/job","status":"done","dry_run":true,"list":true}`).want(withChild)
		retry := c.listed("retry", `"key":"claims/job","status":"done"`, "changed") + `,"status":"done"`
		c.call(409, "POST /items/retry", `{`+retry+`}`).want(`{"field":"may_affect","key":"claims/part"}`)
	})
}

func TestAReplyIfOpenIsSentOnce(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /inbox", `{"to":"human","text":"Which licence?"}`)
		const reply = `{"reply_to":1,"text":"MIT.","person":true,"if_open":true}`
		for range 2 {
			c.call(200, "POST /inbox", reply, "Idempotency-Key: k").want(`{"message":2}`)
		}
		c.call(409, "POST /inbox", reply).want(`{"field":"if_open"}`)
	})
}

func TestAReleaseWithIfMatchSparesALaterHolder(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "b")
		c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(200, "POST /claims", `{"key":"claims/b"}`)
		shown := c.listed("release", `"pattern":"claims/*"`, "changed")
		c.call(200, "POST /items/release", `{"key":"claims/b"}`)
		c.call(200, "POST /claims", `{"key":"claims/b"}`)
		for range 2 {
			c.call(409, "POST /items/release", `{`+shown+`}`, "Idempotency-Key: k").want(`{"changed":1,"stale":1}`)
		}
		c.call(200, "GET /claims?state=held", "").want(`{"claims":[{"key":"claims/b"}]}`)
	})
}

func TestMisusedListsAreRefused(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a")
		shown := c.listed("cancel", `"key":"claims/a"`, "changed")
		for body, field := range map[string]string{
			`"key":"claims/a","list":true`:            "list",
			`"if_match":{}`:                           "if_match",
			`"if_match":{"claims/a":"yesterday"}`:     "if_match",
			`"if_match":{"claims/*":"00000000"}`:      "etags",
			shown + `,"pattern":"claims/*"`:           "if_match",
			shown + `,"keys":["claims/a"]`:            "key",
			shown + `,"children":true`:                "etags",
			`"key":"claims/a","may_affect":["other"]`: "may_affect",
		} {
			c.call(400, "POST /items/cancel", `{`+body+`}`).want(`{"field":"` + field + `"}`)
		}
	})
}
