package httpapi_test

import (
	"testing"
	"time"

	"raftboard/transport/clustertest"
)

// After an outage, a wait begins late on the board, so the node cancels it when the caller's time is up.
func TestALateCopyOfAnAnsweredWaitGetsNothing(t *testing.T) {
	t.Parallel()
	for route, body := range map[string]string{
		"claims": `{"next":"claims/*","wait_ms":5000}`,
		"locks":  `{"paths":["a.go"],"wait_ms":5000}`,
	} {
		t.Run(route, func(t *testing.T) {
			runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
				c = c.at(c.Follower())
				bob := c.with("Raftboard-Agent: bob")
				bob.call(200, "POST /locks", `{"paths":["a.go"],"ttl_ms":600000}`)
				line := "POST /" + route + "?loop=" + newSyncer(c, 1).loops[0]
				c.Isolate(c.node)
				time.AfterFunc(5*time.Second, func() { c.Rejoin(c.node) })
				const nothing = `{"outcome":"timeout"}`
				c.call(409, line, body, "Idempotency-Key: k").want(nothing)
				c.postNumbered(0, 1)
				bob.call(200, "POST /locks/release", `{"paths":["a.go"]}`)

				c.call(409, line, body, "Idempotency-Key: k").want(nothing)
				c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"ready":1}}`)
				bob.call(200, "POST /locks", `{"paths":["a.go"]}`)
			})
		})
	}
}

func TestALateCopyOfAWaitThatNewsHasEndedClaimsNothing(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		ann := c.with("Raftboard-As: ann", "Raftboard-Agent: ann", "Idempotency-Key: k")
		const waiting = `{"next":"claims/*","wait":30}`
		time.AfterFunc(time.Second, func() { c.call(200, "POST /inbox", `{"to":"ann","text":"hello"}`) })
		ann.call(409, "POST /tools/bb_claim", waiting).want(`{"text":"~news ended the wait early"}`)
		c.postNumbered(0, 1)

		ann.call(409, "POST /tools/bb_claim", waiting).want(`{"outcome":"timeout"}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"ready":1}}`)
	})
}

func TestARepeatedWaitOfAnyCallerGetsItsOtherItemsIfTheFirstIsGone(t *testing.T) {
	t.Parallel()
	for _, headers := range [][]string{nil, {"Raftboard-Agent: ann"}} {
		run(t, func(_ *testing.T, c *session) {
			caller := c.with(headers...).with("Idempotency-Key: k")
			const waiting = `{"next":"claims/*","count":2,"wait_ms":5000}`
			time.AfterFunc(time.Second, func() { c.postNumbered(0, 2) })
			second := caller.call(200, "POST /claims/batch", waiting).text("claims.1.lease")
			c.cancelItem("claims/0")
			caller.call(200, "POST /claims/batch", waiting).want(`{"claims":[{"lease":"` + second + `"}],"no_more":{"code":"no_lease"}}`)
		})
	}
}
