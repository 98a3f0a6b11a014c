package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/fsm/state"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func TestReadersGoOnWhenTheirLeaderIsCutOff(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		old := c.Leader()
		other := c.at(c.Follower())
		other.postJobs("a")
		held := other.beginJob("a")
		other.call(200, held.leaseRoute("emit"), `{"pieces":[{"value":1}]}`)
		inGo := make(chan string)
		board := c.Dial("reader").Board("default")
		go func() {
			var all []string
			for e, err := range board.Follow(t.Context(), "claims/a", client.RunOptions{}) {
				if err != nil {
					inGo <- err.Error()
					return
				}
				all = append(all, jsonform.RunEventKind(e)+string(e.Value))
			}
			inGo <- strings.Join(all, " ")
		}()
		s := c.at(old).stream("/follow/claims/a")
		s.next("state")
		s.next("state")
		s.next("piece")
		synctest.Wait()

		c.Isolate(old)
		c.Leader(old)
		other.call(200, held.leaseRoute("emit"), `{"pieces":[{"value":2}]}`)
		began := time.Now()
		if s.wantClosed(); time.Since(began) > 30*time.Second {
			t.Errorf("the node without a majority kept its reader for %v", time.Since(began))
		}
		s = other.stream("/follow/claims/a", "Last-Event-ID: "+s.lastID)
		s.next("piece").want(`{"value":2}`)
		other.call(200, held.leaseRoute("complete"), `{}`)
		s.next("end")
		if got := <-inGo; got != "state state piece1 piece2 end" {
			t.Errorf("Follow gave: %s", got)
		}
	})
}

func TestAReaderThatStallsHoldsUpNobody(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("a")
		held := c.beginJob("a")
		c.stream("/follow/claims/a") // it never reads
		s := c.stream("/follow/claims/a")
		s.next("state")
		s.next("state")
		for i := range 200 {
			c.call(200, held.leaseRoute("emit"), fmt.Sprintf(`{"pieces":[{"step":"%d","value":%q}]}`, i, strings.Repeat("x", 50_000)))
			s.nextAtOnce("piece").want(fmt.Sprintf(`{"step":"%d"}`, i))
		}
	})
}

func TestALimitedTokenFollowsOnlyWhatItReaches(t *testing.T) {
	t.Parallel()
	runWithTLS(t, certify(t), func(t *testing.T, n *securedNode) {
		login := func(name, scope string) (*session, string) {
			got := n.operator.call(200, "POST /v1/tokens", `{"principal":"`+name+`",`+scope+`}`)
			return n.stranger.with("Authorization: Bearer " + got.text("token")), got.text("id")
		}
		boss, _ := login("boss", `"roles":["worker","orchestrator"]`)
		red, id := login("red", `"roles":["worker"],"keys":["claims/red/**"]`)
		boss.postJobs("red/top")
		top := boss.beginJob("red/top", "blue/hidden", "red/shown")
		boss.call(200, boss.beginJob("blue/hidden", "red/below-hidden").leaseRoute("emit"), `{"pieces":[{"value":"secret"}]}`)
		boss.call(200, boss.beginJob("red/shown").leaseRoute("complete"), `{"result":"secret","results_key":"results/boss/a"}`)
		red.call(403, "GET /follow/claims/blue/hidden", "")
		red.call(200, "GET /follow/claims/red/top?children=true", "", acceptJSON).want(`{"events":[{"key":"claims/red/top"},{"key":"claims/red/top"},
			{"key":"claims/red/shown"},{"key":"claims/red/shown"},{"key":"claims/red/shown","result":null,"result_gone":true}]}`)

		s := red.stream("/follow/claims/red/top")
		s.next("state")
		s.next("state")
		synctest.Wait()
		n.operator.call(200, "DELETE /v1/tokens/"+id, "")
		boss.call(200, top.leaseRoute("emit"), `{"pieces":[{"value":"too late"}]}`)
		s.wantClosed()
	})
}

func TestAHeldLevelRefusesPiecesAndReaders(t *testing.T) {
	t.Parallel()
	held := clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.MaxFeatureLevel = state.Level6 }}
	runCluster(t, held, func(_ *testing.T, c *session) {
		c.postJobs("a")
		c.call(0, c.beginJob("a").leaseRoute("emit"), `{"pieces":[{"value":1}]}`).want(`{"code":"not_active"}`)
		c.call(0, "GET /follow/claims/a", "", acceptJSON).want(`{"code":"not_active"}`)
	})
}
