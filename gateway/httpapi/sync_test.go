package httpapi_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// A syncer sends requests of sync in one lane, as a worker does.
type syncer struct {
	*session
	loops []string
	sent  int
}

func newSyncer(c *session, slots int) *syncer {
	s := &syncer{session: c}
	for range slots {
		s.loops = append(s.loops, c.call(200, "POST /loops", `{"ttl_ms":600000}`).text("loop"))
	}
	return s
}

func laneKey(number int) string { return fmt.Sprintf("Idempotency-Key: lane:%024d:%012d", 1, number) }

func syncBody(parts ...string) string {
	return `{"next":"claims/*","parts":[` + strings.Join(parts, ",") + `]}`
}

func (s *syncer) send(parts ...string) *reply {
	s.t.Helper()
	s.sent++
	return s.call(200, "POST /sync", syncBody(parts...), laneKey(s.sent))
}

// claimAll claims an item for each slot, and returns the leases.
func (s *syncer) claimAll() (leases []string) {
	var parts []string
	for _, loop := range s.loops {
		parts = append(parts, claimPart(loop, 1))
	}
	got := s.send(parts...)
	for i := range parts {
		leases = append(leases, got.text(fmt.Sprintf("parts.%d.claims.0.lease", i)))
	}
	return leases
}

func claimPart(loop string, count int) string {
	return fmt.Sprintf(`{"loop":%q,"claim":%d}`, loop, count)
}
func leasePart(lease, members string) string { return fmt.Sprintf(`{"lease":%q,%s}`, lease, members) }

func stepPart(lease, name, value string) string {
	return leasePart(lease, fmt.Sprintf(`"steps":{"steps":[{"name":%q,"value":%s}]}`, name, value))
}

func TestSyncGivesEachPartItsOutcomeAndTheSameAgain(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
		c.postNumbered(0, 8)
		s := newSyncer(c, 6)
		held := s.claimAll()
		c.call(200, "POST /items/cancel", `{"key":"claims/5"}`)
		parts := []string{
			leasePart(held[0], `"complete":{"result":{"a":null},"report":{"counts":{"usd":1}}},"claim":1`),
			leasePart(held[1], `"fail":{"reason":"no","park":true},"claim":2`),
			leasePart(held[2], `"release":{"retry_after_ms":60000}`),
			leasePart(held[3], `"steps":{"steps":[{"name":"plan","value":[1]}],"counts":{"usd":2}}`),
			leasePart(held[4], `"report":{"progress":"half","counts":{"usd":4}}`),
			leasePart(held[5], completed+`,"claim":1`),
		}
		const outcomes = `{"parts":[
			{"outcome":"ok","result_ref":"claims/0@2","claims":[{"key":"claims/6","input":6,"attempt":1}],"no_more":null},
			{"outcome":"ok","claims":[{"key":"claims/7"}],"no_more":{"outcome":"timeout"}},
			{"outcome":"ok","claims":null},{"outcome":"ok"},{"outcome":"ok"},
			{"code":"no_lease","status":409,"your_lease":{"cause":"cancelled"},"claims":null}]}`
		first := s.send(parts...).want(outcomes)
		again := c.at(1).call(200, "POST /sync", syncBody(parts...), laneKey(s.sent)).want(outcomes).wantHeader("Idempotent-Replayed", "true")
		if a, b := first.text("parts.0.claims.0.lease"), again.text("parts.0.claims.0.lease"); a != b {
			c.t.Errorf("the repeat got the lease %s, and the first request %s", b, a)
		}
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":1,"held":4,"delayed":1,"parked":1,"cancelled":1}}`)
		for key, usd := range map[string]int{"claims/0": 1, "claims/3": 2, "claims/4": 4} {
			c.call(200, "GET /logs?key="+key, "").want(fmt.Sprintf(`{"sums":{"usd":%d}}`, usd))
		}
		c.call(200, "GET /steps/claims/3", "").want(`{"steps":[{"name":"plan","value":[1]}]}`)
	})
}

func TestALateCopyOfAnEarlierSyncChangesNothing(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 1)
		s := newSyncer(c, 2)
		held := s.send(claimPart(s.loops[0], 1)).text("parts.0.claims.0.lease")
		early := []string{stepPart(held, "plan", "1"), claimPart(s.loops[1], 1)}
		s.send(early...)
		s.send(leasePart(held, `"steps":{"forget":["plan"]}`))
		c.postNumbered(1, 2)

		c.call(0, "POST /sync", syncBody(early...), laneKey(s.sent-1)).want(`{"code":"expired_request"}`)
		c.call(200, "GET /steps/claims/0", "").want(`{"steps":[]}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"held":1,"ready":1}}`)
	})
}

func TestABadPartOfSyncFailsAlone(t *testing.T) {
	t.Parallel()
	hooked := clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.Hooks.BeforeWrite = rejectPasswords }}
	runCluster(t, hooked, func(_ *testing.T, c *session) {
		c.postNumbered(0, 8)
		s := newSyncer(c, 8)
		held := s.claimAll()
		parts := []string{
			leasePart(held[0], `"complete":{"result":"hunter2"}`),
			stepPart(held[1], "plan", `"hunter2"`),
			leasePart(held[2], `"complete":{"result":"`+strings.Repeat("x", 1<<20)+`"}`),
			leasePart(held[3], `"fail":{"reason":"\ud800"}`),
			leasePart(held[4]+"x", completed),
			leasePart(held[5], completed+`,"release":{}`),
			claimPart("l-0000000000000000", 1),
			leasePart(held[6], completed),
			stepPart(held[7], "plan", "1"),
		}
		const outcomes = `{"parts":[{"code":"forbidden","field":"hook"},{"code":"forbidden","field":"hook"},{"code":"too_large"},
			{"code":"bad_request","field":"parts[3].fail.reason"},{"code":"bad_request","field":"lease"},{"code":"bad_request","field":"parts"},
			{"no_more":{"code":"not_found","loop":"l-0000000000000000"}},{"outcome":"ok"},{"outcome":"ok"}]}`
		s.send(parts...).want(outcomes)
		c.call(200, "POST /sync", syncBody(parts...), laneKey(s.sent)).want(outcomes)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":1,"held":7}}`)
	})
}

func TestSyncRefusesARequestThatItCannotRepeatOrHold(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		s := newSyncer(c, 1)
		claim := claimPart(s.loops[0], 1)
		c.call(400, "POST /sync", syncBody(claim)).want(`{"field":"Idempotency-Key"}`)
		c.call(400, "POST /sync", syncBody(slices.Repeat([]string{claim}, 257)...), laneKey(1)).want(`{"field":"parts"}`)
		c.call(400, "POST /sync", `{"next":"claims/*","wait_ms":1,"parts":[`+claim+`,`+claim+`]}`, laneKey(1)).want(`{"field":"wait_ms"}`)
		c.call(200, "POST /sync", `{"next":"emails/*","parts":[`+claim+`]}`, laneKey(1)).
			want(`{"parts":[{"no_more":{"code":"undeclared_namespace","add_namespace":{"mode":"leased"}}}]}`)
	})
}

func TestAGrantOfSyncBringsAllStoredStepsOrNone(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 2)
		s := newSyncer(c, 2)
		held := s.claimAll()
		long := `"` + strings.Repeat("x", 100_000) + `"`
		s.send(stepPart(held[0], "a", "1"), stepPart(held[0], "b", "null"), leasePart(held[0], `"fail":{}`),
			stepPart(held[1], "a", long), stepPart(held[1], "b", long), stepPart(held[1], "c", long), leasePart(held[1], `"fail":{}`))
		s.send(claimPart(s.loops[0], 2), claimPart(s.loops[1], 1)).want(`{"parts":[
			{"claims":[{"key":"claims/0","attempt":2,"steps":[{"name":"a","value":1},{"name":"b"}]}],"no_more":{"field":"runs_alone"}},
			{"claims":[{"key":"claims/1","steps":null,"no_steps":null}]}]}`)
	})
}

func TestSyncWaitsForAnItem(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		s := newSyncer(c, 1)
		waiting := `{"next":"claims/*","wait_ms":5000,"parts":[` + claimPart(s.loops[0], 3) + `]}`
		c.call(200, "POST /sync", waiting, laneKey(1)).want(`{"parts":[{"claims":null,"no_more":{"outcome":"timeout"}}]}`)
		go func() {
			time.Sleep(time.Second)
			c.postNumbered(0, 2)
		}()
		const granted = `{"parts":[{"claims":[{"key":"claims/0"},{"key":"claims/1"}]}]}`
		c.call(200, "POST /sync", waiting, laneKey(2)).want(granted)
		c.call(200, "POST /sync", waiting, laneKey(2)).want(granted)
		synctest.Wait()
	})
}

func TestSyncChoosesThePauseOfAFailureAndSaysWhatFollows(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 4)
		held := newSyncer(c, 4).claimAll()
		body := `{"worker":{"pattern":"claims/*","max_attempts":3},"parts":[` + strings.Join([]string{
			leasePart(held[0], `"fail":{},"attempt":2`), leasePart(held[1], `"fail":{"retry_after_ms":0},"attempt":1`),
			leasePart(held[2], `"fail":{"park":true},"attempt":1`), leasePart(held[3], `"fail":{}`)}, ",") + `]}`
		for range 2 {
			c.call(200, "POST /sync", body, laneKey(9)).want(`{"parts":[{"outlook":"if attempts are left, it is tried again in 2s"},
				{"outlook":"if attempts are left, it is tried again at once"},{"outlook":"it is parked"},{"outcome":"ok","outlook":null}]}`)
		}
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"delayed":1,"ready":2,"parked":1}}`)
	})
}

func TestSyncTellsAWorkerHowToStartAndWhenToEnd(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		ask := func(what string) *reply {
			return c.call(200, "POST /sync", `{"worker":{"pattern":"claims/*","language":"typescript","until_empty":true,"asks":"`+what+`"}}`)
		}
		c.postNumbered(0, 1)
		ask("start").want(`{"pattern":"claims/*","max_attempts":3,"ttl_ms":30000}`)
		ask("idle").want(`{"verdict":"go_on"}`)
		s := newSyncer(c, 1)
		s.send(leasePart(s.claimAll()[0], `"fail":{"park":true}`))
		ask("idle").want(`{"verdict":"stuck","queue":{"counts":{"parked":1}},"stuck":{"hint":"~claims/0"}}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/0"}`)
		ask("idle").want(`{"verdict":"done"}`)
	})
}

func TestASlowHookJudgesThePartsOfDifferentSlotsSideBySide(t *testing.T) {
	t.Parallel()
	const slots, eachPart = 16, 300 * time.Millisecond
	hook := func(_ context.Context, e *transport.Exchange) (string, error) {
		if e.Operation != "complete" {
			return "", nil
		}
		time.Sleep(eachPart)
		if slices.Contains(e.Texts, transport.Text{At: "result", Text: "hunter2"}) {
			return "this looks like a password", nil
		}
		return "", nil
	}
	hooked := clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.Hooks.BeforeWrite = hook }}
	runCluster(t, hooked, func(t *testing.T, c *session) {
		c.postNumbered(0, slots)
		s := newSyncer(c, slots)
		held := s.claimAll()
		parts := []string{leasePart(held[0], `"complete":{"result":"hunter2"}`)}
		for _, lease := range held[1:] {
			parts = append(parts, leasePart(lease, completed))
		}
		began := time.Now()
		s.send(parts...)
		if took := time.Since(began); took > 3*eachPart { // on virtual time: once for the batch, and once for each part alone
			t.Errorf("%d parts took %v", slots, took)
		}
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":15,"held":1}}`)
	})
}
