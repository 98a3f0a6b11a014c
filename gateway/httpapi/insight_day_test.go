package httpapi_test

import (
	"fmt"
	"testing"
	"time"

	"raftboard/transport/clustertest"
)

func TestEveryNodeHasTheDayAfterTheLeaderWasKilled(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		c.postItems(numberedItems("claims/p", 3)...)
		c.attempt("claims/p0", "complete", "{}")
		killed := c.Leader()
		c.Kill(killed)
		time.Sleep(time.Minute)
		leader := c.at(c.Leader(killed))
		leader.attempt("claims/p1", "fail", "{}")
		leader.call(200, "POST /compact", fmt.Sprintf(`{"before_rev":%s}`, leader.call(200, "GET /activity", "").text("rev")))
		c.Restart(killed)
		c.WaitReady()
		for node := range 3 {
			c.at(node).call(200, "GET /activity?window_ms=3600000&points=60", "").
				want(`{"points":[{"posted":3,"done":1,"waiting":2},{"done":0,"failed":1,"waiting":2}]}`)
		}
	})
}
