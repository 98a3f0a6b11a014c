package httpapi_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// withBusyHook is a node whose hook accepts all writes, but judges only four at once, and takes 300 ms for each.
func withBusyHook() clustertest.Options {
	return clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) {
		processes := make(chan struct{}, 4)
		c.Hooks.StepsAtOnce = cap(processes)
		c.Hooks.BeforeWrite = func(context.Context, *transport.Exchange) (string, error) {
			processes <- struct{}{}
			time.Sleep(300 * time.Millisecond)
			<-processes
			return "", nil
		}
	}}
}

func TestABusyHookRejectsNoGoodPart(t *testing.T) {
	t.Parallel()
	const slots = 64
	runCluster(t, withBusyHook(), func(_ *testing.T, c *session) {
		c.postNumbered(0, slots)
		s := newSyncer(c, slots)
		var parts []string
		for _, lease := range s.claimAll() {
			parts = append(parts, leasePart(lease, completed))
		}
		s.send(parts...)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":64}}`)
	})
}

func TestABusyHookDropsNoOutputOfAJob(t *testing.T) {
	t.Parallel()
	const slots = 24
	runCluster(t, withBusyHook(), func(_ *testing.T, c *session) {
		c.postNumbered(0, slots)
		s := newSyncer(c, slots)
		var jobs sync.WaitGroup
		for _, lease := range s.claimAll() {
			jobs.Go(func() { c.call(200, "POST /claims/"+lease+"/report", `{"output":[{"offset":0,"text":"printed"}]}`) })
		}
		jobs.Wait()
		for i := range slots {
			c.call(200, fmt.Sprint("GET /logs?key=claims/", i), "").want(`{"pieces":[{"text":"printed"}]}`)
		}
	})
}

// The burst takes the hook longer than a client waits for its first try, but not as long as it waits in all.
func TestABusyHookSpendsNoTimeOnTriesThatWereGivenUp(t *testing.T) {
	t.Parallel()
	runCluster(t, withBusyHook(), func(t *testing.T, c *session) {
		board := c.Dial("writer").Board("default")
		var writers sync.WaitGroup
		for i := range 80 {
			writers.Go(func() {
				if _, err := board.Append(t.Context(), fmt.Sprint("facts/", i), []byte("1"), client.AppendOptions{}); err != nil {
					t.Errorf("write %d: %v", i, err)
				}
			})
		}
		writers.Wait()
	})
}

// A repeat of sync carries the parts that are done too, so it must not need a turn of the hook for each of them again.
func TestWorkersThatKeepAHookBusyAllGetThrough(t *testing.T) {
	t.Parallel()
	const workers, slots, tries = 8, 32, 10
	runCluster(t, withBusyHook(), func(t *testing.T, c *session) {
		c.postNumbered(0, workers*slots)
		held := newSyncer(c, workers*slots).claimAll()
		var working sync.WaitGroup
		for n := range workers {
			var parts []string
			for _, lease := range held[n*slots:][:slots] {
				parts = append(parts, leasePart(lease, completed))
			}
			working.Go(func() {
				for range tries {
					answer := c.open("POST /sync", syncBody(parts...), fmt.Sprintf("Idempotency-Key: lane:%024d:%012d", 2+n, 1))
					_ = answer.Body.Close()
					if answer.StatusCode == 200 {
						return
					}
				}
				t.Errorf("worker %d got no answer in %d tries", n, tries)
			})
		}
		working.Wait()
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"done":256}}`)
	})
}
