package httpapi_test

import (
	"sync"
	"testing"
	"time"

	"raftboard/transport/clustertest"
)

func TestAMessageRepeatsUntilItIsMarkedAsRead(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-As: bob")
		for range 2 {
			ann.call(200, "POST /inbox", `{"to":["bob","ann"],"text":"one"}`, "Idempotency-Key: k").want(`{"message":1,"absent":["bob"]}`)
		}
		ann.call(200, "POST /inbox", `{"to":"bob","text":"two"}`)
		for range 2 {
			bob.call(200, "GET /inbox?limit=1", "").want(`{"more":1,"messages":[{"message":1,"from":"ann","to":["bob","ann"],"text":"@bob @ann one"}]}`)
		}
		bob.call(200, "POST /inbox/read", `{"through":1}`)
		ann.call(200, "GET /inbox?name=bob", "").want(`{"read_through":1,"more":0,"messages":[{"message":2}]}`)
		bob.call(200, "GET /inbox?after=0", "").want(`{"messages":[{},{}]}`)
		ann.call(200, "POST /inbox", `{"to":["bob","Human","@Bbo"],"text":"three"}`).want(`{"absent":["bbo"]}`)
	})
}

func TestAPersonsReplyEndsTheWaitForItAcrossAnElection(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		leader := c.Leader()
		ann, person := c.at(c.Follower()).with("Raftboard-Agent: ann"), c.at(c.Follower()).with("Raftboard-As: pat")
		ann.call(200, "POST /inbox", `{"to":"human","text":"May I?"}`)
		person.call(200, "GET /questions", "").want(`{"messages":[{"message":1,"from":"ann"}]}`)
		person.call(200, "GET /who", "").want(`{"total":1,"agents":[{"name":"ann","status":"asking","question":1}]}`)
		began := time.Now()
		ann.call(200, "GET /inbox?answers_to=1&wait_ms=5000", "").want(`{"messages":[]}`)
		if waited := time.Since(began); waited < 4900*time.Millisecond || waited > 6*time.Second {
			t.Errorf("a wait of 5 s took %v", waited)
		}

		var replying sync.WaitGroup
		defer replying.Wait()
		replying.Go(func() {
			time.Sleep(time.Second)
			c.Kill(leader)
			time.Sleep(90 * time.Second)
			person.call(200, "POST /inbox", `{"reply_to":1,"text":"Yes.","person":true}`)
		})
		ann.call(200, "GET /inbox?answers_to=1&wait_ms=600000", "").want(`{"messages":[{"from":"pat","text":"Yes.","reply_to":1,"person":true}]}`)
		if waited := time.Since(began); waited > 100*time.Second {
			t.Errorf("the reply came after %v", waited)
		}
		person.call(200, "GET /questions", "").want(`{"messages":[]}`)
	})
}

func TestADrainingNodeSendsAReaderOfTheInboxElsewhere(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		draining := c.at(c.Follower())
		var stopping sync.WaitGroup
		defer stopping.Wait()
		stopping.Go(func() { time.Sleep(time.Second); _ = c.Stop(draining.node) })
		draining.call(503, "GET /inbox?wait_ms=600000", "").want(`{"code":"unavailable"}`)
	})
}

func TestNewsIsFreshOnceAndFollowsAnAgentToItsNextLoop(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		ann := c.with("Raftboard-Agent: ann")
		ann.call(200, "GET /news", "").want(`{"fresh":false,"lost":[]}`)
		ann.call(200, "DELETE /loops/"+ann.call(200, "POST /loops", `{"nonce":"ann"}`).text("loop"), "")
		c.call(200, "POST /items", itemA)
		ann.at(1).call(200, "POST /claims", claimNext)
		c.call(200, "POST /items/cancel", `{"key":"claims/a"}`)
		c.call(200, "POST /inbox", `{"to":"ann","text":"stop"}`)
		news := ann.call(200, "GET /news?wait_ms=60000", "").want(`{"fresh":true,"unread":1,"senders":["guest"],"lost":[{"key":"claims/a","cause":"cancelled"}]}`)
		ann.call(200, "POST /inbox/read", `{"through_rev":`+news.text("rev")+`}`)
		ann.call(200, "GET /news?wait_ms=1000", "").want(`{"fresh":false,"unread":1,"lost":[]}`)
		ann.call(200, "GET /news?after_rev=0&after_message=1", "").want(`{"fresh":true,"unread":0}`)
	})
}
