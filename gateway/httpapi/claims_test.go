package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/transport/clustertest"
)

const (
	claimNext    = `{"next":"claims/*"}`
	claimWaiting = `{"next":"claims/*","wait_ms":60000}`
	itemA        = `{"key":"claims/a","value":1}`
)

// leaseRoute is the request line that acts on the lease of a grant.
func (r *reply) leaseRoute(action string) string {
	return "POST /claims/" + r.text("lease") + "/" + action
}

// joinLine starts a waiting claim whose answer nobody reads.
func (c *session) joinLine(key, agent string) (hangUp func()) {
	return c.waitAt("claims", claimWaiting, key, agent)
}

// waitAt posts a request that waits, and whose answer nobody reads.
func (c *session) waitAt(route, body, key, agent string) (hangUp func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	req, _ := http.NewRequestWithContext(ctx, "POST", c.URL(c.node)+"/v1/boards/default/"+route, strings.NewReader(body))
	for name, value := range map[string]string{"Idempotency-Key": key, "Raftboard-Agent": agent} {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	go func() {
		if resp, err := c.HTTP.Do(req); err == nil {
			_ = resp.Body.Close()
		}
	}()
	time.Sleep(time.Second)
	return func() { cancel(); time.Sleep(time.Second / 2) }
}

func (c *session) postItemLater(d time.Duration) (wait func()) {
	var posting sync.WaitGroup
	posting.Go(func() { time.Sleep(d); c.call(200, "POST /items", itemA) })
	return posting.Wait
}

func TestAGrantCarriesWhatTheWorkNeeds(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann := c.with("Raftboard-As: ann")
		c.call(200, "POST /items", `{"items":[`+itemA+`,{"key":"claims/b","value":{"n": 1.10},"needs":["claims/a"]}]}`)
		ann.call(409, "POST /claims", `{"key":"claims/b"}`).want(`{"outcome":"not_ready"}`)
		a := ann.call(200, "POST /claims", claimNext).want(`{"key":"claims/a","input":1,"attempt":1}`)
		c.call(403, a.leaseRoute("complete"), "", "Raftboard-As: bob")
		ann.call(200, a.leaseRoute("heartbeat"), `{"extend_ms":900000}`).want(`{"expires_in_ms":900000}`)
		ann.call(200, a.leaseRoute("complete"), `{"result":null,"results_key":"results/ann/a"}`)
		ann.call(409, "POST /claims", `{"key":"claims/a"}`).want(`{"outcome":"done"}`)

		b := ann.call(200, "POST /claims", claimNext)
		h, _ := lease.Parse(b.text("lease"))
		overGRPC := h.Attach(c.Dial("ann"), "default")
		for _, set := range []*boardpb.Set{{Key: h.Key, Generation: h.Generation}, {Key: "results/ann/half", ForClaim: h.Ref()}} {
			set.Value, set.Overwrite = []byte(`"half"`), true
			if _, err := overGRPC.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Set{Set: set}}); err != nil {
				t.Fatal(err)
			}
		}
		ann.call(200, b.leaseRoute("fail"), `{"reason":"tired","retry_after_ms":20000}`)
		ann.call(409, "POST /claims", claimNext).want(`{"outcome":"timeout","counts":{"delayed":1}}`)
		b = ann.call(200, "POST /claims", claimWaiting).want(`{"input":{"n":1.10},"value":"half","attempt":2,"expires_in_ms":300000,
			"needs":[{"result_ref":"results/ann/a@1"}],"previous":[{"reason":"tired","partial_refs":["results/ann/half@1"]}]}`)
		ann.call(200, b.leaseRoute("release"), `{"refund":true}`)
		ann.call(200, "POST /claims", claimNext).want(`{"attempt":2}`)
	})
}

func TestScriptsOfOnePrincipalNeverBothWin(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		for round := range 3 { // the losers' loops are used again
			for _, key := range []string{"claims/first", fmt.Sprint("claims/", round)} {
				var scripts sync.WaitGroup
				var winners atomic.Int64
				for i := range 20 {
					scripts.Go(func() {
						if r := c.at(i%3).call(0, "POST /claims", `{"key":"`+key+`"}`); r.StatusCode == 200 {
							winners.Add(1)
							c.at((i+1)%3).call(200, "GET /claims?pattern="+key, "").want(`{"claims":[{"lease":"` + r.text("lease") + `"}]}`)
						} else {
							r.want(`{"status":409,"outcome":"held"}`)
						}
					})
				}
				scripts.Wait()
				if free := round == 0 || key != "claims/first"; winners.Load() > 1 || (winners.Load() == 1) != free {
					t.Fatalf("%s had %d winners in round %d", key, winners.Load(), round)
				}
			}
		}
	})
}

func TestARetriedClaimSucceedsOnlyWhileItsLeaseLives(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		c.call(409, "POST /claims", claimNext, "Idempotency-Key: early")
		c.call(200, "POST /items", `{"items":[`+itemA+`,{"key":"claims/b","value":2}]}`)
		first := c.call(200, "POST /claims", claimNext, "Idempotency-Key: k")
		const short = `{"key":"claims/b","ttl_ms":1000}`
		lost := c.call(200, "POST /claims", short, "Idempotency-Key: short")
		c.call(200, lost.leaseRoute("heartbeat"), "{}", "Idempotency-Key: beat")
		time.Sleep(20 * time.Second) // the loops that hold nothing end

		other := c.at(1)
		other.call(409, "POST /claims", claimNext, "Idempotency-Key: early").want(`{"outcome":"timeout","replayed":true}`)
		other.call(400, "POST /claims", claimWaiting, "Idempotency-Key: k").want(`{"code":"request_id_reused"}`)
		other.call(200, "POST /claims", claimNext, "Idempotency-Key: k").
			want(`{"lease":"`+first.text("lease")+`","input":1}`).wantHeader("Idempotent-Replayed", "true")
		other.call(409, "POST /claims", short, "Idempotency-Key: short").want(`{"code":"lease_expired"}`)
		other.call(409, lost.leaseRoute("heartbeat"), "", "Idempotency-Key: beat").want(`{"code":"lease_expired"}`)
		other.call(200, "POST /claims", short)
		other.call(409, "POST /claims", short, "Idempotency-Key: short").want(`{"code":"stale_lease"}`)
		other.call(409, lost.leaseRoute("complete"), "").want(`{"code":"stale_lease","your_lease":{"cause":"expired"}}`)

		done := other.call(200, first.leaseRoute("complete"), `{"result":7}`, "Idempotency-Key: done")
		time.Sleep(10 * time.Second)
		c.at(2).call(200, first.leaseRoute("complete"), `{"result":7}`, "Idempotency-Key: done").want(done.body)
		c.at(2).call(409, "POST /claims", claimNext, "Idempotency-Key: k").want(`{"code":"no_lease"}`)
	})
}

func TestSeveralKeysAreClaimedAllOrNone(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const both = `{"keys":["claims/a","claims/b"],"wait_ms":30000}`
		c.call(200, "POST /claims", `{"key":"claims/b","ttl_ms":15000}`)
		c.call(409, "POST /claims", `{"keys":["claims/a","claims/b"]}`).want(`{"in_the_way":["claims/b"]}`)
		first := c.call(200, "POST /claims", both, "Idempotency-Key: k")
		again := c.call(200, "POST /claims", both, "Idempotency-Key: k")
		c.call(200, "POST /claims/"+first.text("results.0.lease")+"/release", "{}")
		time.Sleep(20 * time.Second)
		c.call(200, "POST /claims/"+again.text("results.1.lease")+"/heartbeat", "{}")
		c.call(200, "POST /claims", `{"key":"claims/b","takeover":true}`).want(`{"generation":3}`)
	})
}

func TestPollingAnEmptyQueueLeavesNoTrace(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		rev := c.call(409, "POST /claims", claimNext).text("rev")
		for i := range 10 {
			time.Sleep(2 * time.Second)
			c.call(409, "POST /claims", fmt.Sprintf(`{"next":"claims/*","wait_ms":%d}`, i%2*8000)).want(`{"outcome":"timeout","rev":` + rev + `}`)
		}
	})
}

func TestACallerThatHangsUpLeavesTheLine(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for _, caller := range [][2]string{{"", ""}, {"k", ""}, {"", "ann"}, {"k", "ann"}} {
			c.joinLine(caller[0], caller[1])()
		}
		c.call(200, "POST /items", itemA)
		c.call(200, "GET /claims", "").want(`{"claims":[]}`)
		got := c.call(200, "POST /claims", claimWaiting, "Idempotency-Key: k").want(`{"generation":1}`)
		c.call(200, "POST /claims", claimWaiting, "Idempotency-Key: k").want(`{"lease":"` + got.text("lease") + `"}`)
	})
}

func TestAWaitingClaimGoesOnAtAnotherNode(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(c *session, hangUp func()){
		"killed":         func(c *session, _ func()) { c.Kill(c.node) },
		"drained":        func(c *session, _ func()) { _ = c.Stop(c.node) },
		"hung up late":   func(_ *session, hangUp func()) { time.AfterFunc(time.Second/4, hangUp) },
		"still attached": func(*session, func()) {},
	} {
		for _, postAfter := range []time.Duration{time.Second, 25 * time.Second} {
			t.Run(fmt.Sprint(name, " ", postAfter), func(t *testing.T) {
				runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
					first, second := c.at(c.Leader()), c.at(c.Follower())
					lose(first, first.joinLine("k", ""))
					defer second.postItemLater(postAfter)()
					got := second.call(200, "POST /claims", claimWaiting, "Idempotency-Key: k").want(`{"generation":1}`)
					time.Sleep(15 * time.Second)
					second.call(200, got.leaseRoute("complete"), "{}")
				})
			})
		}
	}
}

func TestAGrantToADeadNodesCallerLapses(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		dying, leader := c.at(c.Follower()), c.at(c.Leader())
		dying.joinLine("", "ann")
		c.Kill(dying.node)
		leader.call(200, "POST /items", itemA)
		leader.call(200, "POST /claims", `{"next":"claims/*","wait_ms":15000}`).want(`{"generation":2,"attempts":1}`)
	})
}

func TestADrainingNodeSendsAWaiterElsewhere(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		draining, leader := c.at(c.Follower()), c.at(c.Leader())
		var stopping sync.WaitGroup
		stopping.Go(func() { time.Sleep(time.Second); _ = c.Stop(draining.node) })
		draining.call(503, "POST /claims", claimWaiting).want(`{"code":"unavailable"}`)
		stopping.Wait()
		leader.call(200, "POST /items", itemA)
		// A draining node cannot cancel the wait, so its provisional grant has to lapse.
		leader.call(200, "POST /claims", claimWaiting).want(`{"attempts":1}`)
	})
}

func TestALeaseRouteChecksTheIncarnationHeader(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		got := c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(410, got.leaseRoute("release"), "", "Raftboard-Incarnation: b-0000000000000000")
		c.call(200, got.leaseRoute("release"), "", "Raftboard-Incarnation: "+got.Header.Get("Raftboard-Incarnation"))
	})
}

func TestAClaimPassesTheLowestRateLimit(t *testing.T) {
	t.Parallel()
	runAtOneCallASecond(t, func(t *testing.T, c *session) {
		c.call(200, "POST /claims", `{"keys":["claims/a","claims/b","claims/c"],"wait_ms":1000}`)
		c.call(429, "POST /claims", claimWaiting)
		c.call(200, "POST /items/release", `{"pattern":"claims/*","expect":3}`, "Raftboard-As: boss")
	})
}

func TestALoopRenewsAndReleasesItsLeases(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with("Raftboard-As: ann")
		id := c.call(200, "POST /loops", `{"nonce":"scout","label":"x"}`).text("loop")
		c.call(200, "POST /claims?loop="+id, `{"key":"claims/a","ttl_ms":20000,"wait_ms":1}`)
		c.call(200, "POST /claims", `{"key":"claims/a"}`, "Raftboard-Agent: scout").want(`{"renewed":true,"loop":"` + id + `"}`)
		for range 3 {
			time.Sleep(15 * time.Second)
			c.call(200, "PUT /loops/"+id, "")
		}
		c.call(200, "GET /loops/"+id, "").want(`{"state":"active","claims":[{"key":"claims/a"}]}`)
		c.call(200, "DELETE /loops/"+id, "")
		c.call(200, "GET /claims", "").want(`{"claims":[]}`)
		c.call(409, "PUT /loops/"+id, "").want(`{"code":"loop_ended"}`)
		c.call(409, "POST /claims", `{"key":"claims/a","loop":"`+id+`"}`).want(`{"code":"loop_ended"}`)
		c.call(200, "POST /claims", `{"key":"claims/a"}`, "Raftboard-Agent: scout")
		c.call(404, "PUT /loops/l-0", "")

		lane := fmt.Sprintf("lane:%024x:", 1)
		for range 2 {
			c.call(200, "POST /loops", "{}", "Idempotency-Key: "+lane+"000000000001").want(`{"replayed":null}`)
			c.call(200, "POST /lanes/forget", `{"lanes":["`+lane+`"]}`)
		}
	})
}

func TestAHandleOfADeletedBoardIsRefused(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		old := c.call(200, "POST /claims", `{"key":"claims/a"}`)
		if _, err := c.Dial("boss").DeleteBoard(t.Context(), "default"); err != nil {
			t.Fatal(err)
		}
		c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(410, old.leaseRoute("complete"), "")
		c.call(410, "POST /claims", claimNext, "Raftboard-Incarnation: "+old.Header.Get("Raftboard-Incarnation"))
	})
}

func TestMalformedClaimsAndItemsNameTheField(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for _, bad := range [][3]string{
			{"/claims", `{}`, "key"},
			{"/claims", `{"keys":[]}`, "key"},
			{"/claims", `{"key":"claims/a","next":"claims/*"}`, "key"},
			{"/claims", `{"next":"claims/*","takeover":true}`, "takeover"},
			{"/claims", `{"key":"claims/a","ttl_ms":0}`, "ttl_ms"},
			{"/claims", `{"key":"claims/a","wait_ms":600001}`, "wait_ms"},
			{"/claims/null/complete", ``, "lease"},
			{"/items", `{"items":[]}`, "items"},
			{"/items", `{"priority":0,"items":[` + itemA + `]}`, "items"},
			{"/items", `{"key":"claims/a"}`, "value"},
			{"/items/release", `{}`, "key"},
			{"/items/release", `{"key":"claims/a","dry_run":true}`, "key"},
			{"/items/release", `{"pattern":"claims/*"}`, "expect"},
		} {
			c.call(400, "POST "+bad[0], bad[1]).want(`{"field":"` + bad[2] + `"}`)
		}
	})
}
