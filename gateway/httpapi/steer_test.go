package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// post posts the items claims/NAME, whose inputs are their names.
func (c *session) post(names ...string) {
	c.t.Helper()
	var items []string
	for _, name := range names {
		items = append(items, fmt.Sprintf(`{"key":"claims/%s","value":%[1]q}`, name))
	}
	c.call(200, "POST /items", `{"items":[`+strings.Join(items, ",")+`]}`)
}

func (c *session) park(name, reason string) {
	c.t.Helper()
	c.call(200, c.call(200, "POST /claims", `{"key":"claims/`+name+`"}`).leaseRoute("fail"), `{"park":true,"reason":"`+reason+`"}`)
}

// promptly fails if a call waits for a second of virtual time.
func (c *session) promptly(status int, line, body string, headers ...string) *reply {
	c.t.Helper()
	began := time.Now()
	r := c.call(status, line, body, headers...)
	if took := time.Since(began); took >= time.Second {
		c.t.Fatalf("%s %s took %v", line, body, took)
	}
	return r
}

func TestCancelledItemsAreShownApartFromParkedOnes(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "b")
		c.call(200, "POST /items", `{"key":"claims/c","value":1,"needs":["claims/a"]}`)
		c.park("b", "broken")
		c.call(200, "POST /items/cancel", `{"key":"claims/a","dependents":true,"dry_run":true}`).want(`{"changed":1,"dependents":1,"dry_run":true}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/a","reason":"not needed"}`).want(`{"changed":1,"dependents":null}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"parked":1,"cancelled":1,"blocked":1},"stuck":1}`)
		c.call(200, "GET /stats", "").want(`{"parked":1,"cancelled":1}`)
		c.call(200, "GET /claims?state=parked", "").want(`{"claims":[{"key":"claims/b"}]}`)
		for _, query := range []string{"state=cancelled", "status=cancelled"} {
			c.call(200, "GET /claims?"+query, "").want(`{"claims":[{"key":"claims/a","state":"parked","status":"cancelled","reason":"~not needed"}]}`)
		}
		c.call(200, "GET /results?pattern=claims/a&unfinished", "").want(`{"results":[],"unfinished":[{"status":"cancelled"}]}`)
		c.promptly(409, "POST /claims", `{"key":"claims/a","wait_ms":60000}`).want(`{"outcome":"not_ready","field":"cancelled","next_step":"other_work"}`)

		c.call(200, "POST /items/cancel", `{"keys":["claims/c","claims/a"]}`).want(`{"changed":1}`)
		c.call(400, "POST /purge", `{"pattern":"claims/*","cancelled":true,"parked":true}`)
		c.call(200, "POST /purge", `{"pattern":"claims/*","cancelled":true}`).want(`{"purged":2}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"parked":1,"cancelled":null}}`)
	})
}

func TestAHolderLearnsOfACancelOrATimeLimitWithoutACommit(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with("Raftboard-As: ann")
		c.post("a", "b", "c", "d")
		agent := c.with("Raftboard-Agent: ann")
		private := c.call(200, "POST /claims", `{"key":"claims/a","ttl_ms":600000}`)
		shared := agent.call(200, "POST /claims", `{"key":"claims/b","ttl_ms":600000}`)
		limited := agent.call(200, "POST /claims", `{"key":"claims/c","ttl_ms":600000,"wait_ms":1000,"time_limit_ms":30000}`)
		kept := agent.call(200, "POST /claims", `{"key":"claims/d","ttl_ms":600000}`)
		ask := func(grants ...*reply) *reply {
			var handles []string
			for _, grant := range grants {
				handles = append(handles, `"`+grant.text("lease")+`"`)
			}
			return c.call(200, "POST /claims/ended", `{"leases":[`+strings.Join(handles, ",")+`]}`)
		}
		ask(private, shared, limited, kept).want(`{"ended":[]}`)
		time.Sleep(32 * time.Second) // the private loop now ends with its lease
		c.call(200, "POST /items/cancel", `{"keys":["claims/a","claims/b"]}`).want(`{"changed":2,"held":2}`)
		rev := c.call(200, kept.leaseRoute("heartbeat"), "{}").Header.Get("Raftboard-Rev") // this tells the shared loop first
		for grant, cause := range map[*reply]string{private: "cancelled", shared: "cancelled", limited: "time_limit"} {
			ask(grant, kept).want(`{"rev":` + rev + `,"ended":[{"lease":"` + grant.text("lease") + `","cause":"` + cause + `"}]}`)
		}
		c.call(409, private.leaseRoute("complete"), `{"result":1}`).want(`{"code":"no_lease","cancelled":true,"your_lease":{"cause":"cancelled"},"next_step":"other_work"}`)
		c.call(409, limited.leaseRoute("heartbeat"), "{}").want(`{"cancelled":null,"your_lease":{"cause":"time_limit"},"message":"~time limit","next_step":"claim"}`)
		c.call(400, "POST /claims/ended", `{"leases":["claims/a"]}`)
	})
}

func TestRetryTakesTheItemsOfItsStatus(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "b")
		c.park("a", "broken")
		c.call(200, "POST /items/retry", `{"pattern":"claims/*","status":"parked"}`).want(`{"changed":1,"count":1}`)
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/b"}`).leaseRoute("complete"), `{"result":2}`)
		c.call(409, "POST /items/retry", `{"key":"claims/b","status":["parked"]}`).want(`{"code":"wrong_state","field":"done","hint":"~\"status\":\"done\""}`)
		c.call(400, "POST /items/retry", `{"pattern":"claims/*","status":"stalled"}`)
		c.call(200, "POST /items/retry", `{"key":"claims/b","status":["done"],"note":"check it"}`)
		c.call(200, "POST /claims", `{"key":"claims/b"}`).want(`{"retried":{"by":"guest","note":"check it","result_ref":"claims/b@2","worker":"guest"}}`)
	})
}

func TestEditChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a")
		c.call(200, "POST /items", `{"key":"claims/last","value":1,"priority":2,"for":"ann","after":["claims/a*"]}`)
		const last = "GET /claims?pattern=claims/last&state=free"
		c.call(200, last, "").want(`{"claims":[{"status":"blocked","for":"ann","after":["claims/a*"],"blocked_by":["~claims/a"]}]}`)
		c.call(400, "POST /items/edit", `{"pattern":"claims/*","text":"nowhere"}`).want(`{"hint":"~delay_ms"}`)
		c.call(400, "POST /items/edit", `{"key":"claims/a","needs":["claims/last"]}`).want(`{"field":"cycle"}`)
		c.call(200, "POST /items/edit", `{"key":"claims/last","after":[],"value":null}`).want(`{"changed":1}`)
		c.call(200, last, "").want(`{"claims":[{"status":"ready","for":"ann","after":null,"priority":2}]}`)
		c.promptly(409, "POST /claims", `{"key":"claims/last","wait_ms":60000}`).want(`{"field":"assigned","holder":"ann","next_step":"other_work"}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"for_others":1}`)
		c.call(200, "POST /items/edit", `{"key":"claims/last","for":""}`)
		if grant := c.call(200, "POST /claims", `{"key":"claims/last"}`); !strings.Contains(grant.body, `"input":null`) {
			t.Errorf("the input was not replaced: %s", grant.body)
		}
		c.call(200, "POST /items/edit", `{"pattern":"claims/*","delay_ms":60000,"dry_run":true}`).want(`{"changed":1,"held":1}`)
		c.call(409, "POST /items/edit", `{"pattern":"claims/*","delay_ms":60000}`).want(`{"field":"left_alone","changed":1,"held":1,"hint":"~are held"}`)
		c.call(409, "POST /items/edit", `{"pattern":"claims/*","status":"delayed","priority":1}`, "Raftboard-As: bob:worker").want(`{"changed":0,"forbidden":1}`)
	})
}

func TestAMistypedKeyInAListIsNoSuccess(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", `{"items":[{"key":"claims/a","value":1},{"key":"claims/b","value":1}]}`)
		c.call(409, "POST /items/cancel", `{"keys":["claims/a","claims/bb"]}`).want(`{"field":"left_alone","changed":1,"hint":"~claims/bb"}`)
		c.call(200, "POST /items/cancel", `{"keys":["claims/a","claims/b"]}`).want(`{"changed":1}`)
		c.call(409, "POST /tools/bb_steer", `{"action":"retry","keys":["claims/a","claims/bb"]}`).want(`{"text":"~sent 1 item back"}`)
		c.call(200, "POST /tools/bb_steer", `{"action":"retry","keys":["claims/a","claims/b"]}`)
	})
}

func TestAFilterSteersOnlyWhatItFinds(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "b", "c", "d")
		c.park("a", "out of memory")
		c.park("b", "out of memory")
		c.park("c", "bad input")
		const filter = `{"pattern":"claims/*","status":"parked","text":"memory"`
		c.call(200, "POST /items/retry", filter+`,"dry_run":true}`, "Idempotency-Key: k").want(`{"changed":2,"dry_run":true}`)
		c.call(409, "POST /items/retry", filter+`,"expect":3}`).want(`{"field":"expect","got":2,"next_step":"look"}`)
		c.call(400, "POST /items/cancel", `{"keys":[]}`).want(`{"hint":"name at least one key"}`)
		c.call(200, "POST /items/retry", filter+`,"expect":2}`, "Idempotency-Key: k").want(`{"changed":2}`)
		c.park("a", "out of memory")
		c.call(200, "POST /items/retry", filter+`,"expect":2}`, "Idempotency-Key: k").want(`{"changed":0,"replayed":true}`)
		c.call(200, "GET /claims?state=parked", "").want(`{"claims":[{"key":"claims/a"},{"key":"claims/c"}]}`)
		c.call(200, "POST /items/cancel", `{"pattern":"claims/*","text":"nowhere"}`).want(`{"changed":0}`)

		c.call(200, "POST /claims", `{"key":"claims/b","ttl_ms":20000}`, "Raftboard-As: ann")
		c.call(200, "POST /claims", `{"key":"claims/d","ttl_ms":600000}`, "Raftboard-As: bob")
		time.Sleep(13 * time.Second)
		c.call(200, "POST /items/cancel", `{"pattern":"claims/*","status":"stalled"}`).want(`{"changed":1,"held":1}`)
		c.call(200, "POST /items/cancel", `{"pattern":"claims/*","holder":"bob","expect":1}`).want(`{"changed":1,"held":1}`)
		c.call(409, "POST /items/retry", `{"key":"claims/a","status":"parked","if_generation":1}`).want(`{"field":"if_generation"}`)
		for _, changed := range []string{"1", "0"} {
			c.call(200, "POST /items/retry", `{"key":"claims/a","status":"parked","if_generation":2,"expect":1}`, "Idempotency-Key: one").want(`{"changed":` + changed + `}`)
		}
		for _, body := range []string{`{}`, `{"key":"claims/*"}`, `{"key":"claims/a","pattern":"claims/*"}`, `{"key":"claims/a","text":"x"}`,
			`{"pattern":"claims/*","if_generation":1}`, `{"pattern":"claims/*","status":["stalled","ready"]}`, `{"pattern":"claims/*","status":"gone"}`,
			`{"pattern":"claims/*","status":[]}`} {
			c.call(400, "POST /items/cancel", body)
		}
	})
}

func TestRetryTakesOneGroupOfFailures(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "b", "c")
		c.park("a", "out of memory")
		c.park("b", "bad input")
		c.park("c", "out of memory")
		group := c.call(200, "GET /failures", "").text("groups.0.id")
		c.call(200, "POST /items/retry", `{"pattern":"claims/*","status":"parked","failure":"`+group+`"}`).want(`{"changed":2}`)
		c.call(200, "GET /claims?state=parked", "").want(`{"claims":[{"key":"claims/b"}]}`)
	})
}

func TestAnExpectedCancelAlsoTakesTheLastStepThatItUnblocks(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a")
		c.call(200, "POST /items", `{"key":"claims/last","value":1,"after":["claims/a"]}`)
		for range 2 {
			c.call(200, "POST /items/cancel", `{"pattern":"claims/*","expect":2}`, "Idempotency-Key: k").want(`{"changed":2}`)
		}
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"cancelled":2}}`)
	})
}

func TestSteeringInManyStepsPassesTheRateLimitAndIsRepeatable(t *testing.T) {
	t.Parallel()
	runAtOneCallASecond(t, func(t *testing.T, c *session) {
		for part := range 9 {
			names := make([]string, 256)
			for i := range names {
				names[i] = fmt.Sprint("n", part, "-", i)
			}
			time.Sleep(2 * time.Second)
			c.post(names...)
		}
		c.call(200, "POST /items/cancel", `{"pattern":"claims/*"}`, "Idempotency-Key: all").want(`{"changed":2304,"replayed":null}`)
		time.Sleep(2 * time.Second)
		c.post("z")
		c.call(200, "POST /items/cancel", `{"pattern":"claims/*"}`, "Idempotency-Key: all").want(`{"changed":2304,"replayed":true}`)
		c.call(200, "POST /items/retry", `{"pattern":"claims/*","status":"cancelled","text":"n","expect":2304}`).want(`{"changed":2304}`)
	})
}

func TestAWaitingClaimObeysTheRulesOfItsQueue(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "b")
		c.call(200, "POST /queues", `{"pattern":"claims/*","paused":true,"open":true,"max_running":1,"rate":{"count":1,"per_ms":20000},"reason":"quota"}`).
			want(`{"changed":1,"rules":[{"pattern":"claims/*","holds_back":"paused","rate":{"count":1,"per_ms":20000},"counts":{"ready":2}}]}`)
		c.call(409, "POST /claims", `{"key":"claims/a"}`).want(`{"field":"paused","rule":"claims/*","next_step":"wait","hint":"~POST /queues"}`)
		c.call(409, "POST /claims", `{"next":"claims/*","wait_ms":5000}`).want(`{"outcome":"timeout","field":"paused","next_step":"wait"}`)
		c.call(200, "GET /claims?status=ready&pattern=claims/a", "").want(`{"claims":[{"held_back":"paused","rule":"claims/*"}]}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"open":true,"rules":[{"reason":"quota"}]}`)
		later := func(body string) {
			time.AfterFunc(5*time.Second, func() { _ = c.open("POST /queues", body).Body.Close() })
		}
		// An agent's waiting claim is confirmed by a second one, which the limits must let pass.
		agent := c.with("Raftboard-Agent: ann")
		later(`{"pattern":"claims/*","paused":false}`)
		first := agent.call(200, "POST /claims", `{"key":"claims/a","wait_ms":60000}`)
		c.call(200, "GET /queues", "").want(`{"rules":[{"paused":false,"running":1,"recent_grants":1}]}`)
		agent.call(200, first.leaseRoute("complete"), `{"next":"claims/*"}`).want(`{"claim":{"outcome":"timeout"}}`)
		c.call(409, "POST /claims", `{"next":"claims/*"}`).want(`{"field":"rate_limit","rule":"claims/*"}`)
		agent.call(200, agent.call(200, "POST /claims", `{"next":"claims/*","wait_ms":60000}`).leaseRoute("complete"), `{}`)
		c.call(409, "POST /claims", `{"next":"claims/*"}`).want(`{"open":true,"next_step":"wait"}`)
		later(`{"pattern":"claims/*","open":false}`)
		c.call(409, "POST /claims", `{"next":"claims/*","wait_ms":600000}`).want(`{"field":"finished","next_step":"stop"}`)
		c.call(200, "POST /queues", `{"pattern":"claims/*","max_running":0,"rate":{"count":0}}`).want(`{"changed":1,"rules":[]}`)
	})
}

func TestReleaseCanDelayAnItemAndTheNextClaimCanHaveATimeLimit(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a", "b")
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/a"}`).leaseRoute("release"), `{"retry_after_ms":5000}`)
		c.call(200, "GET /claims?status=delayed", "").want(`{"claims":[{"key":"claims/a"}]}`)
		const claim = `{"key":"claims/a","wait_ms":60000,"ttl_ms":60000,"time_limit_ms":50000}`
		grant := c.call(200, "POST /claims", claim, "Idempotency-Key: k").want(`{"attempt":1}`)
		time.Sleep(20 * time.Second)
		again := c.call(200, "POST /claims", claim, "Idempotency-Key: k")
		for answer, want := range map[*reply]time.Duration{grant: 50 * time.Second, again: 30 * time.Second} {
			if left, _ := time.ParseDuration(answer.text("time_limit_in_ms") + "ms"); left > want || left < want-2*time.Second {
				t.Errorf("want about %v left: %s", want, answer.body)
			}
		}
		c.call(400, grant.leaseRoute("complete"), `{"time_limit_ms":7000}`)
		c.call(200, grant.leaseRoute("complete"), `{"next":"claims/*","time_limit_ms":7000}`).want(`{"claim":{"key":"claims/b","time_limit_in_ms":7000}}`)
	})
}

func TestAReleaseCanIgnoreTheLimitOfItsClaim(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a")
		const claim = `{"key":"claims/a","max_attempts":1}`
		release := c.call(200, "POST /claims", claim).leaseRoute("release")
		c.call(200, release, `{"ignore_claim_limit":true}`, "Idempotency-Key: k")
		c.call(200, release, `{"ignore_claim_limit":true}`, "Idempotency-Key: k").want(`{"replayed":true}`)
		c.call(200, c.call(200, "POST /claims", claim).want(`{"attempt":2}`).leaseRoute("release"), `{}`)
		c.call(200, "GET /claims?state=parked", "").want(`{"claims":[{"key":"claims/a"}]}`)
	})
}

func TestALongReasonIsCutAndEndsTheAttempt(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a")
		reason := `"reason":"\u0000` + strings.Repeat("€", 300) + `"`
		claim := func() *reply { return c.call(200, "POST /claims", `{"key":"claims/a","max_attempts":9}`) }
		wantCut := func() {
			t.Helper()
			c.call(200, "GET /claims?status=ready", "").want(`{"claims":[{"reason":"` + strings.Repeat("€", 170) + `"}]}`)
		}
		c.call(200, claim().leaseRoute("fail"), `{`+reason+`}`)
		wantCut()
		c.call(200, "POST /txn?lease="+claim().text("lease"), `{"ops":[{"fail":{"key":"claims/a","generation":2,`+reason+`}}]}`)
		wantCut()
		c.call(200, "POST /claims/finish", `{"items":[{"lease":"`+claim().text("lease")+`","fail":{`+reason+`}}]}`)
		wantCut()
	})
}

func TestARuleShowsEstimatesApartFromReports(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a")
		for _, text := range []string{"", "usd", "usd=-1", "usd=NaN", "$=1"} {
			c.call(400, "POST /queues", `{"pattern":"claims/*","budget":"usd=2","per_job":"`+text+`"}`).want(`{"field":"per_job","message":"~like usd=1"}`)
		}
		c.call(200, "POST /queues", `{"pattern":"claims/*","budget":"usd=2","per_job":"usd=1"}`)
		c.call(200, "POST /claims", `{"key":"claims/a","time_limit_ms":1000}`)
		c.call(200, "GET /queues", "").want(`{"rules":[{"budgets":[{"per_job":1,"reserved":1,"spent":0}]}]}`)
		time.Sleep(30 * time.Second)
		c.call(200, "GET /queues", "").want(`{"rules":[{"budgets":[{"reserved":0,"spent":1,"reported":0,"estimated":1,"unreported":0}]}]}`)
	})
}

func TestARetryWithoutAStatusTakesTheParkedItems(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		for _, key := range []string{"claims/a", "claims/b"} {
			c.call(200, "POST /items", `{"key":"`+key+`","value":1}`)
			lease := c.call(200, "POST /claims", `{"key":"`+key+`"}`).text("lease")
			c.call(200, "POST /claims/"+lease+"/fail", `{"reason":"bad","park":true}`)
		}
		c.call(200, "POST /items", `{"key":"claims/later","value":1,"delay_ms":3600000}`)
		c.call(200, "POST /items/retry", `{"pattern":"claims/*","dry_run":true}`).want(`{"count":2}`)
		c.call(200, "POST /items/retry", `{"key":"claims/a","note":"again"}`).want(`{"changed":1}`)
		c.call(200, "POST /items/retry", `{"pattern":"claims/*"}`).want(`{"changed":1}`)
		c.call(409, "POST /items/retry", `{"key":"claims/later","status":"parked"}`).want(`{"hint":"~\"status\":\"delayed\""}`)
		c.call(200, "POST /items/retry", `{"key":"claims/later"}`).want(`{"outcome":"ok","count":1}`)
		c.call(200, "POST /claims", `{"key":"claims/later"}`)
	})
}
