package httpapi_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func waitingBody(loop string, count int) string {
	return `{"next":"claims/*","wait_ms":5000,"parts":[` + claimPart(loop, count) + `]}`
}

// rejectPasswords makes every batch with the text hunter2 go one by one.
func rejectPasswords(_ context.Context, e *transport.Exchange) (string, error) {
	if slices.ContainsFunc(e.Texts, func(text transport.Text) bool { return text.Text == "hunter2" }) {
		return "this looks like a password", nil
	}
	return "", nil
}

// After an outage, a wait begins late on the board, so the node cancels it when the caller's time is up.
func TestALateCopyOfAWaitThatTheNodeHasEndedClaimsNothing(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
		c = c.at(c.Follower())
		waiting := waitingBody(newSyncer(c, 1).loops[0], 1)
		c.Isolate(c.node)
		time.AfterFunc(5*time.Second, func() { c.Rejoin(c.node) })
		const nothing = `{"parts":[{"claims":null,"no_more":{"outcome":"timeout"}}]}`
		c.call(200, "POST /sync", waiting, laneKey(1)).want(nothing)
		c.postNumbered(0, 1)

		c.call(200, "POST /sync", waiting, laneKey(1)).want(nothing)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"ready":1}}`)
	})
}

func TestARepeatedWaitGetsItsOtherItemsIfTheFirstIsGone(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 2)
		waiting := waitingBody(newSyncer(c, 1).loops[0], 2)
		c.call(200, "POST /sync", waiting, laneKey(1))
		c.cancelItem("claims/0")
		c.call(200, "POST /sync", waiting, laneKey(1)).want(`{"parts":[{"claims":[{"key":"claims/1"}],"no_more":{"code":"no_lease"}}]}`)
	})
}

func TestALateCopyOfAWaitForARetriedItemClaimsNoOthers(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 1)
		s := newSyncer(c, 1)
		s.send(leasePart(s.claimAll()[0], `"fail":{}`))
		s.sent++
		waiting, key := waitingBody(s.loops[0], 2), laneKey(s.sent)
		c.call(200, "POST /sync", waiting, key).want(`{"parts":[{"claims":[{"attempt":2}]}]}`)
		// After a retry, the item no longer shows which attempt that was.
		c.cancelItem("claims/0")
		c.call(200, "POST /items/retry", `{"key":"claims/0","status":"cancelled"}`)
		s.send(leasePart(s.claimAll()[0], completed))
		c.postNumbered(1, 2)

		c.call(200, "POST /sync", waiting, key).want(`{"parts":[{"claims":null}]}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"ready":1,"done":1}}`)
	})
}

func TestAWaitIsRefusedAsAWholeForItsKey(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		s := newSyncer(c, 2)
		c.call(200, "POST /sync", waitingBody(s.loops[0], 1), laneKey(2))
		c.call(0, "POST /sync", waitingBody(s.loops[0], 1), laneKey(1)).want(`{"code":"expired_request"}`)
	})
}

func TestARepeatOnAClosedBoardGetsItsOutcomes(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 2)
		s := newSyncer(c, 1)
		part := leasePart(s.claimAll()[0], completed+`,"claim":1`)
		s.send(part)
		c.call(200, "POST /v1/boards/default/close", "")
		c.call(200, "POST /sync", syncBody(part), laneKey(s.sent)).want(`{"parts":[{"outcome":"ok","claims":null,"no_more":{"code":"stopping"}}]}`)
	})
}

func TestSyncRefusesALogThatARepeatWouldAddAgain(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 1)
		s := newSyncer(c, 1)
		held := s.claimAll()[0]
		s.send(leasePart(held, `"report":{"log":"a"}`), leasePart(held, `"fail":{"report":{"log":"b"}}`)).
			want(`{"parts":[{"code":"bad_request","field":"report.log"},{"code":"bad_request","field":"report.log"}]}`)
	})
}

func TestNoPartOvertakesOneThatTheRateLimitHasRefused(t *testing.T) {
	t.Parallel()
	limited := func(_ int, c *transport.Config) { c.Hooks.BeforeWrite, c.Limits.CallsPerSecond = rejectPasswords, 1 }
	runCluster(t, clustertest.Options{Nodes: 1, Configure: limited}, func(_ *testing.T, c *session) {
		patiently := func(line, body string, headers ...string) *reply {
			time.Sleep(5 * time.Second)
			return c.call(0, line, body, headers...)
		}
		patiently("POST /items", itemA)
		loop := patiently("POST /loops", `{"ttl_ms":600000}`).text("loop")
		held := patiently("POST /sync", syncBody(claimPart(loop, 1)), laneKey(1)).text("parts.0.claims.0.lease")
		body := syncBody(stepPart(held, "plan", "1"), leasePart(held, `"fail":{}`), stepPart(held, "secret", `"hunter2"`))

		// A batch uses up two seconds. One of these other requests then takes the turn for which the first part waits.
		for at := 6990 * time.Millisecond; at < 7*time.Second; at += time.Millisecond / 2 {
			time.AfterFunc(at, func() { c.call(0, "POST /sync", syncBody(claimPart(loop, 2)), "Idempotency-Key: other") })
		}
		patiently("POST /sync", body, laneKey(2)).want(`{"parts":null}`)
		patiently("POST /sync", body, laneKey(2)).want(`{"parts":[{"outcome":"ok"},{"outcome":"ok"},{"status":409}]}`)
	})
}

// One by one, a part could get a key that has just become free. A repeat would then run the whole batch, and so that part again.
func TestWithoutRoomForItsKeySyncStoresOnlyReports(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c = c.with("Raftboard-As: w1")
		s, board := newSyncer(c, 1), c.Dial("w1").Board("default")
		c.postNumbered(0, 1)
		held := s.claimAll()[0]
		// These calls have taken two places, in the gateway's lane and in the worker's.
		if err := concurrent.Each(state.IdemPerPrincipal-2, 250, func(i int) error {
			_, err := board.Append(client.WithIdempotencyKey(c.t.Context(), fmt.Sprint("k", i)), "facts/a", []byte("1"), client.AppendOptions{})
			return err
		}); err != nil {
			c.t.Fatal(err)
		}
		c.call(429, "POST /sync", syncBody(claimPart(s.loops[0], 1)), "Idempotency-Key: one-more").want(`{"code":"limit_idempotency_keys"}`)

		// A report is safe to repeat, and a budget may depend on it.
		c.call(200, "POST /sync", syncBody(leasePart(held, `"report":{"counts":{"usd":1}}`)), "Idempotency-Key: one-more")
		c.call(200, "GET /logs?key=claims/0", "").want(`{"attempts":[{"counts":{"usd":1}}]}`)
	})
}

func TestCopiesOfASyncOfSeveralCommandsRunNoPartAgain(t *testing.T) {
	t.Parallel()
	long := `"` + strings.Repeat("x", 200_000) + `"`
	for name, values := range map[string][]string{"rejected": {`"hunter2"`}, "long": slices.Repeat([]string{long}, 6)} {
		var isStrict atomic.Bool
		hook := func(ctx context.Context, e *transport.Exchange) (string, error) {
			if !isStrict.Load() {
				return "", nil
			}
			return rejectPasswords(ctx, e)
		}
		hooked := clustertest.Options{Nodes: 3, Configure: func(_ int, c *transport.Config) { c.Hooks.BeforeWrite = hook }}
		runCluster(t, hooked, func(t *testing.T, c *session) {
			t.Log(name)
			c.postNumbered(0, 4)
			s := newSyncer(c, 2)
			held := s.send(claimPart(s.loops[0], 1)).text("parts.0.claims.0.lease")
			var parts []string
			for _, value := range values {
				parts = append(parts, stepPart(held, "draft", value))
			}
			parts = append(parts, claimPart(s.loops[1], 1))
			granted := fmt.Sprintf("parts.%d.claims.0.lease", len(values))
			isStrict.Store(true)
			first := s.send(parts...)
			isStrict.Store(false)
			again := c.at(1).call(200, "POST /sync", syncBody(parts...), laneKey(s.sent))
			if first.text(granted) != again.text(granted) || first.text("parts.0.status") != again.text("parts.0.status") {
				t.Errorf("the repeat got %.1000s, and the first request %.1000s", again.body, first.body)
			}

			s.send(leasePart(held, `"steps":{"forget":["draft"]}`))
			c.at(2).call(409, "POST /sync", syncBody(parts...), laneKey(s.sent-1)).want(`{"code":"expired_request"}`)
			c.call(200, "GET /steps/claims/0", "").want(`{"steps":[]}`)
			c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"held":2,"ready":2}}`)
		})
	}
}

func TestARepeatGetsItsOutcomesAfterItsLoopHasEnded(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 2)
		s := newSyncer(c, 1)
		held := s.claimAll()[0]
		parts := []string{stepPart(held, "plan", "1"), leasePart(held, completed+`,"claim":1`)}
		s.send(parts...)
		c.call(200, "DELETE /loops/"+s.loops[0], "")
		c.call(200, "POST /sync", syncBody(parts...), laneKey(s.sent)).
			want(`{"parts":[{"outcome":"ok"},{"outcome":"ok","claims":null,"no_more":{"status":409}}]}`)
	})
}

func TestALateCopyOfASyncLeavesNewerProgressAndTotals(t *testing.T) {
	t.Parallel()
	const counts = `"counts":{"pages":1,"usd":1},"rising":["usd"]`
	const old = `"report":{"progress":"old",` + counts + `,"output":[{"offset":0,"text":"a"}]}`
	for name, members := range map[string]string{
		"report":         old,
		"step":           `"steps":{"steps":[{"name":"plan","value":1}],` + counts + `}`,
		"refused ending": `"complete":{"cites":["facts/none@1"],` + old + `}`,
	} {
		for _, newerKey := range []string{laneKey(3), "Idempotency-Key: other"} {
			t.Run(name, func(t *testing.T) {
				run(t, func(_ *testing.T, c *session) {
					c.postNumbered(0, 1)
					s := newSyncer(c, 1)
					held := s.claimAll()[0]
					s.send(leasePart(held, members))
					c.call(200, "POST /claims/"+held+"/add", `{"counts":{"usd":10}}`)
					const newer = `"report":{"progress":"new","counts":{"pages":2,"usd":2},"rising":["usd"],"output":[{"offset":0,"text":"ab"}]}`
					c.call(200, "POST /sync", syncBody(leasePart(held, newer), stepPart(held, "next", "2")), newerKey)

					c.call(0, "POST /sync", syncBody(leasePart(held, members)), laneKey(2))
					c.call(200, "GET /logs?key=claims/0", "").want(`{"attempts":[{"progress":"new","counts":{"pages":2,"usd":12},"printed_bytes":2}]}`)
				})
			})
		}
	}
}

func TestARepeatedSyncGetsTheRefusalsOfItsReports(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postNumbered(0, 2)
		s := newSyncer(c, 2)
		held := s.claimAll()
		parts := []string{leasePart(held[0], `"report":{"progress":"a\u0000"}`), leasePart(held[1], `"report":{"progress":"a"}`),
			leasePart(held[1], `"report":{"progress":"b"}`)}
		const outcomes = `{"parts":[{"code":"bad_encoding"},{"outcome":"ok"},{"outcome":"ok"}]}`
		s.send(parts...).want(outcomes)
		c.call(200, "POST /sync", syncBody(parts...), laneKey(s.sent)).want(outcomes)
		c.call(200, "GET /logs?key=claims/1", "").want(`{"attempts":[{"progress":"b"}]}`)
	})
}
