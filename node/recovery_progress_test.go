package node_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/node"
	"raftboard/node/nodetest"
)

func TestASlowReplaySaysHowFarItIs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var stall atomic.Bool
		var said strings.Builder
		log := hclog.New(&hclog.LoggerOptions{Output: &said})
		c := nodetest.Start(t, nodetest.Options{Nodes: 1, Configure: func(_ int, cfg *node.Config) {
			cfg.Logger = log
			cfg.Applied = func(time.Duration, []any) {
				if stall.Swap(false) {
					time.Sleep(6 * time.Second)
				}
			}
		}})
		n := c.WaitLeader().Node
		for i := range 30 {
			mustPropose(t, n, create(fmt.Sprint("b", i)))
		}
		c.Crash(0)
		stall.Store(true)
		c.Restart(0)
		n = c.WaitLeader().Node
		time.Sleep(6 * time.Second)
		mustPropose(t, n, create("later"))
		c.Crash(0)
		if lines := strings.Count(said.String(), "replaying the log"); lines != 1 {
			t.Errorf("the node logged its progress %d times, want once:\n%s", lines, &said)
		}
	})
}
