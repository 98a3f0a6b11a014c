package httpapi_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/fsm/state"
	"raftboard/transport"
	"raftboard/transport/certs"
)

// wantRun checks every read that gives the cost of the run of claims/NAME, which must be done. partial is JSON.
func (c *session) wantRun(name string, own, run float64, partial string) {
	c.t.Helper()
	want := fmt.Sprintf(`{"sums":{"usd":%v},"run_sums":{"usd":%v},"run_partial":%s}`, own, run, partial)
	c.call(200, "GET /why/claims/"+name, "").want(want)
	c.call(200, "GET /results/claims/"+name, "").want(want)
	c.call(200, "GET /results?pattern=claims/"+name, "").want(`{"results":[` + want + `]}`)
	c.call(200, "GET /tree?limit=1&after=~&key=claims/"+name, "").want(fmt.Sprintf(`{"items":[{"sums":{"usd":%v},"partial":%s}]}`, run, partial))
}

func (c *session) purgeJob(name string) {
	c.t.Helper()
	c.call(200, "POST /purge", `{"pattern":"claims/`+name+`"}`).want(`{"purged":1}`)
}

func TestARunKeepsTheCostOfRetriedForgottenAndRemovedDescendants(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("top")
		c.endJob(c.beginJob("top", "forgotten"), "complete", 0.05)
		c.endJob(c.beginJob("forgotten"), "complete", 0.1)
		c.call(200, "POST /items/retry", `{"key":"claims/top","status":"done"}`)
		c.endJob(c.beginJob("top", "middle"), "complete", 0.05)
		c.endJob(c.beginJob("middle", "low", "lowest"), "complete", 10)
		c.endJob(c.beginJob("low"), "fail", 0.1)
		c.endJob(c.beginJob("low"), "complete", 100)
		c.endJob(c.beginJob("lowest"), "complete", 1000)
		c.call(200, "GET /results?pattern=claims/*", "").want(`{"results":[{"key":"claims/low","run_sums":{"usd":100.1}},{},
			{"key":"claims/middle","sums":{"usd":10},"run_sums":{"usd":1110.1}},{"sums":{"usd":0.1},"run_sums":{"usd":1110.3}}]}`)
		c.purgeJob("low")
		c.wantRun("middle", 10, 1110.1, "null")
		c.purgeJob("middle")
		c.wantRun("top", 0.1, 1110.3, "null")
		c.call(200, "POST /erase", `{"targets":["claims/lowest","claims/forgotten"]}`)
		c.wantRun("top", 0.1, 1110.3, "null")
		c.call(200, "GET /trees", "").want(`{"items":[{"key":"claims/top","children":0,"sums":{"usd":1110.3}}]}`)
		c.call(200, "GET /queue?pattern=**&sums", "").want(`{"sums":{"usd":0.1}}`)

		c.purgeJob("top")
		c.postJobs("top")
		c.endJob(c.beginJob("top"), "complete", 7)
		c.wantRun("top", 7, 7, "null")
	})
}

func TestARunKeepsItsCostWhenRetentionTakesItsChildren(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "PUT /settings", `{"settings_version":1,"namespaces":[{"pattern":"claims/**","mode":"leased","keep_done":1}]}`)
		c.postJobs("top")
		top := c.beginJob("top", "child")
		c.endJob(c.beginJob("child"), "complete", 0.05)
		c.endJob(top, "complete", 0.05)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		c.call(404, "GET /results/claims/child", "")
		c.wantRun("top", 0.05, 0.1, "null")
	})
}

func TestARunThatLosesAChildToAnotherSaysSo(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("first", "second")
		c.endJob(c.beginJob("first", "both"), "complete", 1)
		c.endJob(c.beginJob("both"), "complete", 10)
		c.endJob(c.beginJob("second", "both"), "complete", 2)
		c.wantRun("first", 1, 1, `"incomplete"`)
		c.wantRun("second", 2, 12, "null")
	})
}

func TestALimitedTokenLearnsNoCostOfOtherKeys(t *testing.T) {
	t.Parallel()
	runWithTLS(t, certify(t), func(_ *testing.T, n *securedNode) {
		login := func(token string) *session {
			return n.stranger.with("Authorization: Bearer " + n.operator.call(200, "POST /v1/tokens", token).text("token"))
		}
		c := login(`{"principal":"boss","roles":["worker","orchestrator"]}`)
		red := login(`{"principal":"red","roles":["worker"],"keys":["claims/red/**"]}`)
		c.postJobs("red/job", "red/alone", "red/hiding")
		c.endJob(c.beginJob("red/job", "red/part", "blue/part"), "complete", 1)
		c.endJob(c.beginJob("red/alone"), "complete", 1)
		c.endJob(c.beginJob("red/hiding", "blue/hidden"), "complete", 1)
		c.endJob(c.beginJob("red/part"), "complete", 10)
		c.endJob(c.beginJob("blue/part"), "complete", 100)
		c.endJob(c.beginJob("blue/hidden"), "complete", 100)
		for _, removed := range []string{"red/part", "blue/part", "blue/hidden", ""} {
			c.wantRun("red/job", 1, 111, "null")
			red.wantRun("red/job", 1, 11, `"limited"`)
			red.wantRun("red/alone", 1, 1, `"limited"`)
			red.wantRun("red/hiding", 1, 1, `"limited"`)
			red.call(200, "GET /trees?pattern=claims/red/**", "").want(`{"items":[{"key":"claims/red/job"}]}`)
			if removed != "" {
				c.purgeJob(removed)
			}
		}
	})
}

func TestAtLevel6ARunWithRemovedChildrenIsIncomplete(t *testing.T) {
	t.Parallel()
	held := func(cfg *transport.Config) certs.Paths {
		cfg.MaxFeatureLevel = state.Level6
		return certify(t)(cfg)
	}
	runWithTLS(t, held, func(_ *testing.T, n *securedNode) {
		token := n.operator.call(200, "POST /v1/tokens", `{"principal":"boss","roles":["worker","orchestrator"]}`).text("token")
		c := n.stranger.with("Authorization: Bearer " + token)
		c.postJobs("top")
		c.endJob(c.beginJob("top", "a", "b"), "complete", 1)
		c.endJob(c.beginJob("a"), "complete", 10)
		c.endJob(c.beginJob("b"), "complete", 100)
		c.wantRun("top", 1, 111, "null")
		c.purgeJob("b")
		c.wantRun("top", 1, 11, `"incomplete"`)
	})
}
