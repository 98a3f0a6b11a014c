package client_test

import (
	"slices"
	"testing"

	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestHTTPURLsFindsANodeThatHasOnlyJustFoundedItsCluster(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1, Later: true}, func(t *testing.T, cluster *gatewaytest.Cluster) {
		cluster.Restart(0)
		c := dial(t, cluster.Cluster, "ann", cluster.Addrs()...)
		if answer, err := c.Boards(t.Context()); err != nil || len(answer.GetCluster().GetNodes()) > 0 {
			t.Fatalf("the first read should come before the node's record: %v, %v", answer, err)
		}
		if urls := c.Cluster().HTTPURLs(t.Context()); !slices.Equal(urls, []string{cluster.URL(0)}) {
			t.Errorf("got %v", urls)
		}
	})
}
