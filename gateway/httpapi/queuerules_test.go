package httpapi_test

import (
	"testing"
	"testing/synctest"
	"time"
)

func (c *session) spend(key, counts string) {
	c.t.Helper()
	c.attempt(key, "complete", `{"report":{"counts":`+counts+`}}`)
}

func TestABudgetForgetsItsSumOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		set := func(members, budgets string, headers ...string) {
			t.Helper()
			c.call(200, "POST /queues", `{"pattern":"claims/*",`+members+`}`, headers...).want(`{"changed":1,"rules":[{"budgets":[` + budgets + `]}]}`)
		}
		c.post("a", "b")
		set(`"budget":"usd=30"`, `{"spent":0}`)
		c.spend("claims/a", `{"USD":25}`)
		set(`"budget":"usd=none,USD=20"`, `{"text":"usd=20","spent":25,"stops":true,"unreported":0}`)
		set(`"budget":"usd=none,usd=20/h"`, `{"text":"usd=20/h","spent":25}`)
		for _, text := range []string{"", "usd=20", "usd/often"} {
			c.call(400, "POST /queues", `{"pattern":"claims/*","reset":"`+text+`"}`).want(`{"field":"reset","message":"~like usd or usd/d"}`)
		}
		c.call(404, "POST /queues", `{"pattern":"claims/*","reset":"usd"}`).want(`{"hint":"~with its window"}`)
		set(`"reset":"usd/h"`, `{"spent":0}`, "Idempotency-Key: reset")
		c.spend("claims/b", `{"usd":3}`)
		set(`"reset":"usd/h"`, `{"spent":3}`, "Idempotency-Key: reset")
		time.Sleep(time.Hour)
		c.call(200, "GET /queues", "").want(`{"rules":[{"budgets":[{"spent":0}]}]}`)
	})
}

func TestARuleChangesOnlyAtTheVersionThatWasRead(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.post("a")
		c.call(200, "GET /queues", "").want(`{"versioned":true}`)
		const add = `{"pattern":"claims/*","budget":"usd=30","rate":{"count":9,"per_ms":1000},"if_version":0}`
		version := c.call(200, "POST /queues", add).text("rules.0.version")
		c.call(409, "POST /queues", add).want(`{"code":"wrong_state","field":"rule_version","version":` + version + `}`)
		c.spend("claims/a", `{"usd":25}`)
		pause := `{"pattern":"claims/*","paused":true,"if_version":` + version + `}`
		c.call(200, "POST /queues", pause, "Idempotency-Key: pause").want(`{"changed":1}`)
		c.call(200, "POST /queues", `{"pattern":"claims/*","paused":false}`)
		c.call(200, "POST /queues", pause, "Idempotency-Key: pause").want(`{"changed":1,"replayed":true,"rules":[{"paused":false}]}`)
		c.call(409, "POST /queues", pause)
	})
}

func TestPostingLeavesTheVersionOfASchedule(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /triggers", `{"name":"n","post":"claims/n/","every_ms":1000}`)
		asRead := `{"if_version":` + c.call(200, "GET /triggers", "").text("triggers.0.version") + `}`
		time.Sleep(5 * time.Second)
		synctest.Wait()
		c.call(200, "GET /triggers", "").want(`{"triggers":[{"posted":1}]}`)
		c.call(200, "POST /triggers/n/pause", asRead).want(`{"paused":true}`)
		c.call(409, "POST /triggers/n/resume", asRead).want(`{"field":"schedule_version"}`)
	})
}

func TestAForecastSaysWhatStopsAQueueAndHowMuchOfIt(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		after := func(rule, forecast string) {
			t.Helper()
			c.call(200, "POST /queues", rule)
			c.call(200, "GET /forecast?pattern=claims/*", "").want(`{"queues":[` + forecast + `]}`)
		}
		c.post("a1", "a2", "b1", "c1")
		c.call(200, "POST /queues", `{"pattern":"claims/*","budget":"usd=1/h"}`)
		c.spend("claims/c1", `{"usd":1}`)
		after(`{"pattern":"claims/a*","rate":{"count":1,"per_ms":1000}}`, `{"unknown":null,"rule":"claims/*","held_back":"budget"}`)
		after(`{"pattern":"claims/*","budget":"usd=none/h","rate":{"count":1,"per_ms":3600000}}`, `{"rule":"claims/*","held_back":"rate_limit"}`)
		after(`{"pattern":"claims/b*","paused":true}`, `{"unknown":"paused","partly":true,"rule":"claims/b*"}`)
		// The two rules now stop all that is left, and the budget stops most of it.
		after(`{"pattern":"claims/a*","budget":"usd=0"}`, `{"unknown":"paused","partly":null,"rule":"claims/a*","held_back":"budget"}`)
		after(`{"pattern":"claims/b*","paused":false}`, `{"unknown":"paused","partly":true,"held_back":"budget"}`)
	})
}
