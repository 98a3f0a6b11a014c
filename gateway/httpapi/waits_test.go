package httpapi_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAJobWaitsForItsChildrenAndSleeps(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const children = `{"child":true,"items":[{"key":"claims/ask","value":"ok?","for":"ann"},{"key":"claims/bad","value":1}]}`
		const both = `"name":"both","keys":["claims/bad","claims/ask","claims/bad"]`
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`)
		c.call(400, "POST /items", children).want(`{"field":"child"}`)
		attempt := func() (wait string) {
			held := c.call(200, "POST /claims", `{"key":"claims/a"}`)
			c.call(200, "POST /items?lease="+held.text("lease"), children)
			return held.leaseRoute("wait")
		}
		wait := attempt()
		for _, bad := range []string{``, `,"keys":[],"sleep_ms":1`, `,"sleep_ms":1,"partial":true`, `,"sleep_ms":18446744073709551615`} {
			c.call(400, wait, `{"name":"w"`+bad+`}`)
		}
		c.call(200, wait, `{"name":"none","keys":[]}`).want(`{"suspended":false,"items":[]}`)
		for range 2 {
			c.call(202, wait, `{`+both+`,"counts":{"usd":2}}`, "Idempotency-Key: k").want(`{"suspended":true,"key":"claims/a","name":"both"}`)
		}
		c.call(409, wait, `{`+both+`}`)
		c.call(200, "GET /queue?pattern=claims/*&sums", "").want(`{"sums":{"usd":2},"counts":{"blocked":1}}`)
		c.call(409, "GET /results/claims/a?wait_ms=10", "").want(`{"field":"blocked","message":"~waits at \"both\""}`)
		c.call(200, "GET /waits/claims/a?name=both", "").want(`{"waits":[{"state":"waiting","pending":2}],"items":[{"for":"ann"},{"status":"ready"}]}`)
		c.call(200, "GET /waits/claims/bad", "").want(`{"waits":[],"parents":["claims/a"]}`)
		c.call(200, "GET /asked", "").want(`{"items":[{"key":"claims/ask","parent":"claims/a","input":"ok?","input_ref":"claims/ask@1"}]}`)
		c.call(200, "POST /items/answer", `{"key":"claims/ask","value":true}`, "Raftboard-As: ann")
		c.call(200, "GET /waits/claims/a?children&done=false&values=false", "").want(`{"items":[{"key":"claims/bad","child":true,"input":null}]}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/bad"}`)

		wait = attempt()
		c.call(409, wait, `{`+both+`}`).want(`{"code":"wrong_state","field":"wait_failed","message":"~claims/bad"}`)
		c.call(200, wait, `{`+both+`,"partial":true}`).want(`{"wait":{"state":"over"},"items":[{"result":true,"by":"ann"},{"status":"cancelled"}]}`)
		read := strings.Replace(wait, "POST", "GET", 1)
		next := c.call(200, read+"?name=both&limit=1", "").text("next")
		c.call(200, read+"?name=both&after="+next, "").want(`{"items":[{"key":"claims/bad"}],"next":null}`)
		c.call(404, read+"?name=other", "")

		c.call(202, wait, `{"name":"nap","sleep_ms":2000}`)
		c.call(409, read+"?name=both", "")
		c.call(200, "GET /claims?status=delayed", "").want(`{"claims":[{"wait":"nap","sleeping":true}]}`)
		c.call(409, "GET /results/claims/a?wait_ms=10", "").want(`{"field":"delayed","message":"the job of claims/a sleeps at \"nap\""}`)
		time.Sleep(4 * time.Second)
		synctest.Wait()
		c.call(200, attempt(), `{"name":"nap","sleep_ms":2000}`).want(`{"wait":{"sleep":true}}`)
	})
}

func TestAnAnswerCountsOnceAndOnlyFromItsPerson(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const answer, yes = "POST /items/answer", `{"key":"claims/q","value":{"a":1,"b":2}}`
		ann, bob := c.with("Raftboard-As: ann"), c.with("Raftboard-As: bob")
		ann.call(404, answer, yes).want(`{"message":"~no item claims/q"}`)
		c.call(200, "POST /items", `{"items":[{"key":"claims/q","value":1,"for":"ann"},{"key":"claims/work","value":1}]}`)
		ann.call(409, answer, `{"key":"claims/work","value":1}`).want(`{"field":"unassigned"}`)
		bob.call(403, answer, yes).want(`{"message":"claims/q is for ann, and you are bob"}`)
		ann.call(413, answer, `{"key":"claims/q","value":"`+strings.Repeat("x", 600_000)+`"}`)
		ann.call(200, answer, yes).want(`{"key":"claims/q","replayed":null}`)
		ann.call(200, answer, `{"key":"claims/q","value":{"b":2, "a":1}}`).want(`{"replayed":true,"version":2}`)
		ann.call(409, answer, `{"key":"claims/q","value":null}`).want(`{"field":"answered"}`)
		bob.call(409, answer, yes).want(`{"message":"~already answered by ann"}`)
		c.call(200, "GET /results/claims/q", "").want(`{"result":{"a":1},"attempts":1}`)

		c.call(200, "POST /purge", `{"pattern":"claims/q"}`)
		c.call(200, "POST /items", `{"key":"claims/q","value":1,"for":"ann"}`)
		const yesAgain = `{"key":"claims/q@4","value":true}`
		ann.call(200, answer, yesAgain).want(`{"replayed":null}`)

		c.call(200, "POST /items/retry", `{"key":"claims/q","status":"done"}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/q"}`)
		ann.call(409, answer, yes).want(`{"message":"~cancelled"}`)
		c.call(200, "POST /items/retry", `{"key":"claims/q","status":"cancelled"}`)
		ann.call(200, "POST /claims", `{"key":"claims/q"}`)
		ann.call(200, answer, yesAgain).want(`{"replayed":null}`)
	})
}

func TestABareKeyIsRefusedOnceItHasAskedSomethingElse(t *testing.T) {
	t.Parallel()
	const large = `{"key":"claims/pay","value":"Pay 99999?","for":"ann"}`
	for name, replace := range map[string]func(c *session){
		"edit": func(c *session) { c.call(200, "POST /items/edit", `{"key":"claims/pay","value":"Pay 99999?"}`) },
		"delete": func(c *session) {
			c.call(200, "DELETE /keys/claims/pay?if_version=1", "")
			c.call(200, "POST /items", large)
		},
		"purge": func(c *session) {
			c.call(200, "POST /items/cancel", `{"key":"claims/pay"}`)
			c.call(200, "POST /purge", `{"pattern":"claims/pay","cancelled":true}`)
			c.call(200, "POST /items", large)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(_ *testing.T, c *session) {
				ann := c.with("Raftboard-As: ann")
				c.call(200, "POST /items", `{"key":"claims/pay","value":"Pay 10?","for":"ann"}`)
				replace(c)
				ref := "claims/pay@" + c.call(200, "GET /keys/claims/pay", "").text("version")
				ann.call(409, "POST /items/answer", `{"key":"claims/pay","value":true}`).want(`{"field":"bare_key","message":"~` + ref + `"}`)
				ann.call(409, "POST /items/answer", `{"key":"claims/pay@1","value":true}`).want(`{"field":"changed"}`)
				ann.call(200, "POST /items/answer", `{"key":"`+ref+`","value":false}`).want(`{"replayed":null}`)

				// After a purge, the versions of a new key do not begin at 1. It has still asked nothing else.
				c.call(200, "POST /items", `{"key":"claims/other","value":"Ship?","for":"ann"}`)
				c.call(200, "POST /items/edit", `{"key":"claims/other","priority":1}`)
				for range 2 {
					ann.call(200, "POST /items/answer", `{"key":"claims/other","value":true}`)
				}
			})
		})
	}
}

func TestTheChildrenOfACancelledItemCanBeCancelledLater(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", `{"items":[{"key":"claims/a","value":1},{"key":"claims/other","value":1}]}`)
		held := c.call(200, "POST /claims", `{"key":"claims/a"}`)
		child := c.call(200, "POST /items?lease="+held.text("lease"), `{"to":"claims","call":"1","value":1,"child":true}`).text("key")
		c.call(200, "POST /items/cancel", `{"key":"claims/a"}`).want(`{"children_left":1,"children_left_keys":["` + child + `"]}`)
		c.call(200, "POST /items/cancel", `{"pattern":"claims/*","status":"cancelled","children":true}`).want(`{"changed":0,"children":1,"children_left":null}`)
	})
}

func TestEvenAPartialWaitRefusesADeletedResult(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c = c.with("Raftboard-As: ann")
		const wait = `{"name":"w","keys":"claims/b","partial":true}`
		c.call(200, "POST /items", `{"items":[{"key":"claims/a","value":1},{"key":"claims/b","value":1}]}`)
		child := c.call(200, "POST /claims", `{"key":"claims/b"}`)
		c.call(200, child.leaseRoute("complete"), `{"result":1,"results_key":"results/ann/b"}`)
		c.call(200, "POST /purge", `{"pattern":"results/ann/b"}`)
		c.call(409, c.call(200, "POST /claims", `{"key":"claims/a"}`).leaseRoute("wait"), wait).want(`{"field":"unreadable"}`)
	})
}

func TestAnAnswerSaysIfNoJobIsGoingToUseIt(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`)
		post := "POST /items?lease=" + c.call(200, "POST /claims", `{"key":"claims/a"}`).text("lease")
		c.call(400, post, `{"key":"claims/q1","value":1,"step":"ask"}`).want(`{"field":"step"}`)
		c.call(200, post, `{"child":true,"step":"ask","items":[{"key":"claims/q1","value":1,"for":"ann"},{"key":"claims/q2","value":1,"for":"ann"}]}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/a"}`)
		c.call(200, "POST /items/answer", `{"key":"claims/q1","value":true}`, "Raftboard-As: ann").
			want(`{"field":"job_stopped","message":"~claims/a is cancelled","hint":"~POST /items/retry"}`)
		c.call(409, "POST /items/answer", `{"key":"claims/q2@2","value":true}`, "Raftboard-As: ann").want(`{"field":"changed"}`)
		c.call(200, "POST /items/retry", `{"key":"claims/a","status":"cancelled","forget_steps":true}`)
		c.call(409, "POST /items/answer", `{"key":"claims/q2@1","value":true}`, "Raftboard-As: ann").want(`{"reason":"~started afresh"}`)
	})
}
