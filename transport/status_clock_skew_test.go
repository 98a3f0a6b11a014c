package transport_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func TestStatusReportsSkewAndTimestampsFollowTheCorrectedClock(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var ahead atomic.Int64
		c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) {
			if i == 0 {
				cfg.Clock.Wall = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			}
		}})
		if leader := c.Leader(); leader != 0 {
			noError(t, c.Running(leader).Node().StepDown(t.Context(), "n1"))
		}
		conn := dialNodes(t, c, c.Addr(1))
		for _, skew := range []time.Duration{24 * time.Hour, 0, -time.Minute, 0} {
			ahead.Store(int64(skew))
			r, err := conn.Board("default").Do(t.Context(), add("facts/a", "1"))
			noError(t, err)
			if off := time.Until(time.UnixMilli(r.WallMs)); (off - skew).Abs() > time.Second {
				t.Errorf("with a skew of %v the timestamp is off by %v", skew, off)
			}
			status, err := conn.Cluster().Status(t.Context(), false)
			noError(t, err)
			warnings := strings.Join(status.Warnings, "\n")
			if skew == 0 && warnings != "" || skew != 0 && !strings.Contains(warnings, skew.Abs().String()+" ahead") {
				t.Errorf("with a skew of %v status warns %q", skew, warnings)
			}
		}
	})
}
