//go:build long && !race

package transport_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func listKeys(ctx context.Context, b *client.Board) error {
	_, _, err := b.List(ctx, "**", 1, "", client.ReadOptions{})
	return err
}

// wantRefusalsInTime has clients call at once after a fault, while the leader's lease runs out, and afterwards.
func wantRefusalsInTime(t *testing.T, c *clustertest.Cluster, fault func()) {
	struck := make(chan struct{})
	var callers sync.WaitGroup
	for name, call := range map[string]func(context.Context, *client.Board) error{"write": appendFact, "read": listKeys} {
		for _, after := range []time.Duration{0, 300 * time.Millisecond, 3 * time.Second} {
			for first := range 3 { // a client stays connected to its first endpoint
				b := boardAt(t, c, append([]string{c.Addr(first)}, c.Addrs()...)...)
				if err := errors.Join(call(t.Context(), b), call(t.Context(), b)); err != nil {
					t.Error(err)
				}
				callers.Go(func() {
					<-struck
					time.Sleep(after)
					began := time.Now()
					err := call(t.Context(), b)
					if took := time.Since(began); !errors.Is(err, client.ErrUnavailable) || took < client.DefaultConfig().NoLeader || took > 5*time.Second {
						t.Errorf("a %s that began %v after the fault took %v: %v", name, after, took, err)
					}
				})
			}
		}
	}
	fault()
	close(struck)
	callers.Wait()
}

func TestACallEndsWithinFiveSecondsAlsoJustAfterTheMajorityIsLost(t *testing.T) {
	t.Parallel()
	faults := map[string]func(*testing.T, *clustertest.Cluster, int){
		"killed":  func(_ *testing.T, c *clustertest.Cluster, i int) { c.Kill(i) },
		"cut off": func(_ *testing.T, c *clustertest.Cluster, i int) { c.Isolate(i) },
		"frozen": func(t *testing.T, c *clustertest.Cluster, i int) {
			c.Net.Hold(c.Members[i].Host)
			t.Cleanup(func() { c.Net.Release(c.Members[i].Host, 0, 0) })
		},
	}
	for name, strike := range faults {
		for _, with := range []struct {
			nodes, firstLost int // counted from the leader
			away             time.Duration
		}{{3, 0, 0}, {3, 1, 0}, {5, 0, 0}, {5, 1, 0}, {3, 0, 280 * time.Millisecond}, {3, 1, 280 * time.Millisecond}} {
			t.Run(fmt.Sprintf("%s %+v", name, with), func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					c := clustertest.Start(t, clustertest.Options{Nodes: with.nodes})
					leader := c.Leader()
					moveClientsAway(c, with.away)
					wantRefusalsInTime(t, c, func() {
						for n := range with.nodes/2 + 1 {
							strike(t, c, (leader+with.firstLost+n)%with.nodes)
						}
					})
				})
			})
		}
	}
}
