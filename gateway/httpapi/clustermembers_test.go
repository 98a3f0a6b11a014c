package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/transport"
	"raftboard/transport/clustertest"
)

const getMembers = "GET /v1/cluster/members"

func (c *session) awaitURLs(want ...string) (list *reply) {
	c.t.Helper()
	c.Eventually(fmt.Sprint("the members are ", want), func() bool {
		list = c.call(0, getMembers, "")
		return fmt.Sprint(list.get("urls")) == fmt.Sprint(want)
	})
	return list
}

// waitForMembers starts a wait for another list than the node's current one.
func (c *session) waitForMembers() <-chan *reply {
	version, answer := c.call(200, getMembers, "").text("version"), make(chan *reply, 1)
	go func() { answer <- c.call(0, getMembers+"?wait_ms=600000&version="+version, "") }()
	synctest.Wait()
	return answer
}

func TestNodesRecordTheirURLsAfterEachRestart(t *testing.T) {
	port := ":8972"
	runCluster(t, clustertest.Options{Nodes: 3, Configure: func(i int, cfg *transport.Config) {
		if i == 2 {
			cfg.HTTPAddr = strings.Replace(cfg.HTTPAddr, ":8972", port, 1)
		}
		if port == "" {
			cfg.HTTPAddr = ""
		}
	}}, func(t *testing.T, c *session) {
		restart := func(onPort string) {
			port = onPort
			must(t, c.Stop(2))
			c.Restart(2)
		}
		c.awaitURLs(c.URL(0), c.URL(1), c.URL(2))
		restart(":9000")
		c.awaitURLs(c.URL(0), c.URL(1), strings.Replace(c.URL(2), ":8972", ":9000", 1))
		restart("")
		c.awaitURLs(c.URL(0), c.URL(1))
	})
}

func TestAWaitForMembersEndsWhenANodeJoinsIsRemovedOrStops(t *testing.T) {
	runCluster(t, clustertest.Options{Nodes: 3, Configure: func(_ int, cfg *transport.Config) { cfg.DrainDelay = time.Second }}, func(t *testing.T, c *session) {
		c.awaitURLs(c.URL(0), c.URL(1), c.URL(2))
		waiting := c.waitForMembers()
		c.Add("newcomer")
		if got := <-waiting; !strings.Contains(got.body, c.URL(3)) {
			t.Errorf("after a node has joined: %s", got.body)
		}

		waiting = c.waitForMembers()
		_, err := c.Dial("operator-1").Cluster().Remove(t.Context(), c.Members[0].Name)
		must(t, err)
		if got := <-waiting; got.text("url") != c.URL(0) || strings.Count(got.body, c.URL(0)) != 1 {
			t.Errorf("at the removed node: %s", got.body)
		}
		refused := c.call(503, "GET /keys/draft?stale", "", "Raftboard-Known-Members: none")
		if !strings.Contains(refused.Header.Get("Raftboard-Members"), c.URL(3)) {
			t.Errorf("the removed node does not name the others: %v", refused.Header)
		}
		_ = c.Died(0)

		waiting = c.at(1).waitForMembers()
		must(t, c.Stop(1))
		if got := <-waiting; got.StatusCode != 503 {
			t.Errorf("at a node that stops: %s", got.body)
		}
		c.Kill(2)
		time.Sleep(10 * time.Second)
		c.at(3).call(200, getMembers, "") // without a leader
	})
}

func TestAStrangerGetsTheClustersIDAndOnlyACallerWithAnOldListGetsTheMembers(t *testing.T) {
	runSecured(t, func(t *testing.T, n *securedNode) {
		list := n.operator.awaitURLs(n.operator.URL(0))
		if id := n.stranger.call(200, "GET /v1/cluster/id", "").text("cluster_id"); id == "" || id != list.text("cluster_id") {
			t.Errorf("the id is %q, and the list %s", id, list.body)
		}
		told := func(c *session, status int, known string) string {
			return c.call(status, "GET /keys/draft", "", "Raftboard-Known-Members: "+known).Header.Get("Raftboard-Members")
		}
		if got := told(n.operator, 404, "none"); got != strings.TrimSpace(list.body) {
			t.Errorf("the header is %s, and the list %s", got, list.body)
		}
		if got := told(n.operator, 404, list.text("version")) + told(n.stranger, 401, "none") + list.Header.Get("Raftboard-Members"); got != "" {
			t.Errorf("a header that nobody should get: %s", got)
		}
		n.stranger.call(401, getMembers, "")
		n.operator.call(200, getMembers+"?wait_ms=40000&version="+list.text("version"), "")
		n.operator.call(400, getMembers+"?wait_ms=600001", "")
	})
}
