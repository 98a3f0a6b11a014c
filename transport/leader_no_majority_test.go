//go:build medium || long

package transport_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func moveClientsAway(c *clustertest.Cluster, roundTrip time.Duration) {
	for _, m := range c.Members {
		c.Net.SetShape(clustertest.Others, m.Host, clustertest.Shape{Delay: roundTrip / 2})
		c.Net.SetShape(m.Host, clustertest.Others, clustertest.Shape{Delay: roundTrip / 2})
	}
}

func appendFact(ctx context.Context, b *client.Board) error {
	_, err := b.Append(ctx, "facts/a", []byte("1"), client.AppendOptions{})
	return err
}

func TestAFarClientLearnsThatNothingWasDoneWithoutAMajority(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		moveClientsAway(c, 380*time.Millisecond)
		c.Isolate(0)
		c.Isolate(1)
		time.Sleep(10 * time.Second)
		for range 5 {
			if err := appendFact(t.Context(), boardAt(t, c, c.Addrs()...)); !errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknown) {
				t.Errorf("every node refused the write, but the error is %v", err)
			}
		}
	})
}

func TestAWriteWaitsLongerForASlowLeaderThanForAMissingOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		c.Kill(c.Follower())
		b := boardAt(t, c, c.Addrs()...)
		c.Members[c.Leader()].Disk.Stall(7 * time.Second)
		began := time.Now()
		if err := appendFact(t.Context(), b); err != nil || time.Since(began) < 7*time.Second {
			t.Errorf("the disk stalled for 7 s, and the write returned %v after %v", err, time.Since(began))
		}
	})
}
