package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/fsm/state"
	"raftboard/transport"
	"raftboard/transport/certs"
)

// beginJob claims claims/NAME and posts these children for it.
func (c *session) beginJob(name string, children ...string) *reply {
	c.t.Helper()
	held := c.call(200, "POST /claims", `{"key":"claims/`+name+`"}`)
	for _, child := range children {
		c.call(200, "POST /items?lease="+held.text("lease"), `{"child":true,"accept_identical":true,"key":"claims/`+child+`","value":1}`)
	}
	return held
}

// endJob ends an attempt with complete or fail, and reports what it has cost.
func (c *session) endJob(held *reply, how string, usd float64) {
	c.t.Helper()
	c.call(200, held.leaseRoute(how), fmt.Sprintf(`{"report":{"counts":{"usd":%v}}}`, usd))
}

func (c *session) postJobs(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.call(200, "POST /items", `{"key":"claims/`+name+`","value":1}`)
	}
}

func TestATreeAddsUpAllAttemptsOfAllDescendants(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("top", "alone")
		c.call(200, "GET /trees", "").want(`{"items":[]}`)
		c.call(202, c.beginJob("top", "a", "b", "c").leaseRoute("wait"), `{"name":"w","keys":["claims/c"],"counts":{"usd":0.1}}`)
		c.endJob(c.beginJob("a"), "fail", 0.2)
		c.endJob(c.beginJob("a", "a1", "a2"), "complete", 1)
		c.endJob(c.beginJob("a1"), "complete", 10)
		c.endJob(c.beginJob("b"), "complete", 100)
		c.endJob(c.beginJob("alone"), "complete", 1000)

		const whole = `{"key":"claims/top","depth":0,"status":"blocked","wait":"w","own":{"usd":0.1},"sums":{"usd":111.3},"children":3,
			"counts":{"entries":6,"done":3,"ready":2,"blocked":1},"removed":null}`
		c.call(200, "GET /tree?key=claims/top&limit=2", "").want(`{"top":null,"next":"claims/b","items":[` + whole + `,
			{"key":"claims/a","depth":1,"own":{"usd":1.2},"sums":{"usd":11.2},"children":2},{"key":"claims/b","sums":{"usd":100}}]}`)
		c.call(200, "GET /tree?key=claims/top&after=claims/b", "").want(`{"next":null,"items":[` + whole + `,{"key":"claims/c"}]}`)
		c.call(200, "GET /tree?key=claims/top&limit=1&open=claims/a", "").want(`{"items":[` + whole + `,
			{"sums":{"usd":11.2},"next":"claims/a1"},{"key":"claims/a1","depth":2,"sums":{"usd":10}}]}`)
		c.call(200, "GET /tree?key=claims/top&limit=1&open=claims/a+claims/a1", "").want(`{"items":[` + whole + `,{"next":null},{"key":"claims/a2"}]}`)
		c.call(200, "GET /tree?key=claims/top&done=false&open=claims/a", "").want(`{"items":[` + whole + `,{"key":"claims/a"},{"key":"claims/a2"},{"key":"claims/c"}]}`)
		c.call(200, "GET /tree?key=claims/a1", "").want(`{"top":"claims/top","items":[{"sums":{"usd":10}}]}`)
		c.call(200, "GET /trees", "").want(`{"items":[` + whole + `]}`)
		c.call(404, "GET /tree?key=claims/none", "")
		c.call(400, "GET /tree?key=", "")
		c.call(400, "GET /tree?key=claims/top&limit=1000&open=claims/a", "").want(`{"field":"open"}`)
	})
}

func TestAChildOfTwoJobsCountsOnceInEachTree(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("top", "other")
		c.beginJob("top", "a", "b")
		c.beginJob("a", "both")
		c.beginJob("b", "both")
		c.endJob(c.beginJob("both"), "complete", 5)
		const top = `{"key":"claims/top","sums":{"usd":5},"counts":{"entries":4}}`
		c.call(200, "GET /tree?key=claims/top&open=claims/a&open=claims/b", "").want(`{"items":[` + top + `,
			{"key":"claims/a","children":0},{"key":"claims/b"},{"key":"claims/both","shared":true}]}`)
		c.beginJob("other", "both")
		c.call(200, "GET /trees?limit=1", "").want(`{"next":"claims/other","items":[{"key":"claims/other","sums":{"usd":5}}]}`)
		c.call(200, "GET /trees?limit=1&after=claims/other", "").want(`{"next":null,"items":[` + top + `]}`)
	})
}

func TestATreeKeepsTheCostOfForgottenAndRetriedChildren(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("top")
		c.endJob(c.beginJob("top", "old"), "complete", 1)
		c.endJob(c.beginJob("old"), "complete", 10)
		c.call(200, "POST /items/retry", `{"key":"claims/old","status":"done"}`)
		c.endJob(c.beginJob("old"), "complete", 10)
		c.call(200, "POST /items/retry", `{"key":"claims/top","status":"done"}`)
		c.endJob(c.beginJob("top", "new"), "complete", 1)
		c.call(200, "GET /tree?key=claims/top", "").want(`{"items":[{"sums":{"usd":22}},
			{"key":"claims/new","forgotten":null},{"key":"claims/old","forgotten":true,"own":{"usd":20}}]}`)
	})
}

func TestATreeSaysThatItemsWereRemoved(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		purge := func(name string) { c.call(200, "POST /purge", `{"pattern":"claims/`+name+`"}`).want(`{"purged":1}`) }
		c.postJobs("earlier")
		c.endJob(c.beginJob("earlier"), "complete", 1)
		purge("earlier")
		c.postJobs("top")
		c.endJob(c.beginJob("top", "leaf", "middle"), "complete", 1)
		c.endJob(c.beginJob("leaf"), "complete", 10)
		c.endJob(c.beginJob("middle", "low"), "complete", 100)
		c.endJob(c.beginJob("low"), "complete", 1000)
		c.call(200, "GET /trees", "").want(`{"items":[{"sums":{"usd":1111},"removed":null}]}`)
		purge("leaf")
		c.call(200, "GET /trees", "").want(`{"items":[{"sums":{"usd":1111},"removed":"perhaps"}]}`)
		purge("middle")
		c.call(200, "GET /trees", "").want(`{"items":[{"sums":{"usd":1111},"removed":"some"}]}`)
		c.call(200, "GET /tree?key=claims/low", "").want(`{"top":"claims/top","top_removed":null}`)
		c.call(200, "POST /items/retry", `{"key":"claims/low","status":"done"}`)
		c.call(200, "GET /tree?key=claims/low", "").want(`{"items":[{"status":"ready","removed":"perhaps"}]}`)
		purge("top")
		c.postJobs("top")
		c.beginJob("top")
		c.call(200, "GET /tree?key=claims/low", "").want(`{"top":null,"top_removed":true}`)
		c.call(200, "GET /tree?key=claims/top", "").want(`{"items":[{"children":0}]}`)
	})
}

func TestATreeSaysThatRetentionHasTakenAChild(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const wait = `{"name":"w","keys":["claims/child"]}`
		c.call(200, "PUT /settings", `{"settings_version":1,"namespaces":[{"pattern":"claims/**","mode":"leased","keep_done":1}]}`)
		c.postJobs("top")
		c.call(202, c.beginJob("top", "child").leaseRoute("wait"), wait)
		c.endJob(c.beginJob("child"), "complete", 10)
		again := c.beginJob("top", "child")
		c.call(200, again.leaseRoute("wait"), wait)
		c.endJob(again, "complete", 1)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		c.call(200, "GET /tree?key=claims/top", "").want(`{"items":[{"sums":{"usd":11},"children":0,"removed":"some"}]}`)
	})
}

func TestATreeOmitsTheSameCountsInEveryBranch(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("top")
		names := strings.Fields("a b c d e f g h i")
		c.beginJob("top", names...)
		for _, name := range names {
			counts := strings.ReplaceAll(`"X1":1,"X2":1,"X3":1,"X4":1,"X5":1,"X6":1,"X7":1,"X8":1`, "X", name)
			c.call(200, c.beginJob(name).leaseRoute("complete"), `{"report":{"counts":{`+counts+`}}}`)
		}
		for _, limit := range []string{"1", "20"} {
			if sums := c.call(200, "GET /tree?key=claims/top&limit="+limit, ""); sums.text("items.0.sums.(omitted)") != "8" || sums.text("items.0.sums.h8") != "1" {
				c.t.Error(sums.body)
			}
		}
	})
}

func TestATreeEndsWhereATokenDoes(t *testing.T) {
	t.Parallel()
	for _, level := range []uint32{state.Level6, 0} {
		secure := func(cfg *transport.Config) certs.Paths {
			cfg.MaxFeatureLevel = level
			return certify(t)(cfg)
		}
		runWithTLS(t, secure, func(_ *testing.T, n *securedNode) {
			login := func(token string) *session {
				return n.stranger.with("Authorization: Bearer " + n.operator.call(200, "POST /v1/tokens", token).text("token"))
			}
			c := login(`{"principal":"boss","roles":["worker","orchestrator"]}`)
			red := login(`{"principal":"red","roles":["worker"],"keys":["claims/red/**"]}`)
			c.postJobs("blue/top")
			c.endJob(c.beginJob("blue/top", "red/job"), "complete", 1)
			c.endJob(c.beginJob("red/job", "red/part", "blue/part", "blue/gone"), "complete", 10)
			c.endJob(c.beginJob("red/part"), "complete", 100)
			c.endJob(c.beginJob("blue/part"), "complete", 1000)
			c.endJob(c.beginJob("blue/gone"), "complete", 0)
			c.call(200, "POST /purge", `{"pattern":"claims/blue/gone"}`).want(`{"purged":1}`)
			c.call(200, "GET /trees", "").want(`{"limited":null,"items":[{"key":"claims/blue/top","sums":{"usd":1111},"removed":"perhaps"}]}`)

			const job = `{"key":"claims/red/job","sums":{"usd":110},"counts":{"entries":2},"children":1,"removed":null}`
			red.call(200, "GET /tree?key=claims/red/job&open=claims/blue/part", "").want(`{"limited":true,"top":null,"top_removed":null,"items":[` + job + `,{}]}`)
			red.call(200, "GET /tree?key=claims/red/part", "").want(`{"top":"claims/red/job"}`)
			red.call(200, "GET /trees?pattern=claims/red/**", "").want(`{"items":[` + job + `]}`)
			red.call(403, "GET /tree?key=claims/blue/top", "")
			red.call(403, "GET /trees", "")
		})
	}
}

func TestAFlatQueueIsARunOnlyOnRequest(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("a", "m/nested", "z")
		c.endJob(c.beginJob("a"), "complete", 1)
		c.endJob(c.beginJob("m/nested"), "complete", 10)
		c.endJob(c.beginJob("z"), "complete", 100)
		const nested = `{"next":null,"runs":[{"counts":{"pattern":"claims/m/**"},"sums":{"usd":10}}]}`
		c.call(200, "GET /runs", "").want(nested)
		first := c.call(200, "GET /runs?flat&limit=1", "").
			want(`{"runs":[{"counts":{"pattern":"claims/*","done":2},"sums":{"usd":101},"began_at":"~T","ended_at":"~T"}]}`)
		c.call(200, "GET /runs?flat&after="+first.text("next"), "").want(nested)
		c.call(200, "GET /runs?flat&pattern=claims/z*", "").want(`{"runs":[{"counts":{"pattern":"claims/z*"},"sums":{"usd":100}}]}`)
		c.call(200, "POST /purge", `{"pattern":"claims/a"}`)
		c.call(200, "GET /runs?flat&pattern=claims/*", "").want(`{"runs":[{"sums":{"usd":100},"removed":1}]}`)
	})
}
