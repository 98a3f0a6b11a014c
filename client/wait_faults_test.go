//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// turns records what the loops of a test were granted.
type turns struct {
	t         *testing.T
	mu        sync.Mutex
	holders   map[string]*client.Lease
	granted   map[string]int
	completed map[string]int
}

// take claims and works until ctx ends. The leases outlast every fault, so none may be lost.
func (ts *turns) take(ctx context.Context, claim func(context.Context, client.ClaimOptions) (*client.Lease, *boardpb.Result, error), failure error) {
	for ctx.Err() == nil {
		lease, _, err := claim(ctx, client.ClaimOptions{Duration: time.Hour, Wait: time.Minute})
		if lease == nil {
			if !errors.Is(err, client.ErrTimeout) && client.CodeOf(err) != boardpb.Code_CODE_UNAVAILABLE {
				ts.t.Errorf("claim: %v", err)
				return
			}
			continue
		}
		key := lease.Key()
		ts.mu.Lock()
		if other := ts.holders[key]; other != nil {
			ts.t.Errorf("the generations %d and %d of %s are held at once", other.Generation(), lease.Generation(), key)
		}
		ts.holders[key] = lease
		ts.granted[key]++
		ts.mu.Unlock()
		time.Sleep(3 * time.Second)
		ts.mu.Lock()
		delete(ts.holders, key)
		ts.mu.Unlock()
		outcome, _, err := lease.Finish(ts.t.Context(), client.Done{}, failure, 0)
		if err != nil && ctx.Err() == nil {
			ts.t.Errorf("generation %d of %s: %v", lease.Generation(), key, err)
		}
		if outcome == client.AttemptDone {
			ts.mu.Lock()
			ts.completed[key]++
			ts.mu.Unlock()
		}
	}
}

func TestWaitingClaimsTakeTurnsWhileLeadersDieAndLinksAreCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lock, rounds = "jobs/lock", 16
		b, random := newJobBoard(t, 3, jobSettings(0, 0)), rand.New(rand.NewPCG(1, 2))
		ts := &turns{t: t, holders: map[string]*client.Lease{}, granted: map[string]int{}, completed: map[string]int{}}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var loops sync.WaitGroup
		hosts := []string{"w2", "w3", "w4"}
		for _, host := range hosts {
			l := b.loopOf(host)
			next := func(ctx context.Context, opts client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
				return l.ClaimNext(ctx, "jobs/*", opts)
			}
			loops.Go(func() { ts.take(ctx, keyed(l, lock), client.ErrStopWork) })
			loops.Go(func() { ts.take(ctx, next, nil) })
		}
		time.Sleep(31 * time.Second) // past the grace of the first election

		var items []string
		for round := range rounds {
			cut, outage := hosts, 13*time.Second // the first round is sure to let grants lapse
			if round > 0 {
				cut, outage = hosts[random.IntN(len(hosts)):], time.Duration(1+random.IntN(14))*time.Second
			}
			for _, host := range cut {
				b.cluster.Net.Hold(host)
			}
			for range 2 {
				items = append(items, fmt.Sprint("jobs/", len(items)))
				b.enqueue(&boardpb.Item{Key: items[len(items)-1]})
			}
			if round%3 == 2 {
				leader := b.cluster.Leader()
				b.cluster.Kill(leader)
				time.Sleep(outage)
				b.cluster.Restart(leader)
			} else {
				time.Sleep(outage)
			}
			for _, host := range cut {
				if b.cluster.Net.Release(host, 0, 0); random.IntN(2) == 0 {
					b.cluster.Net.Reset(host)
				}
			}
			time.Sleep(time.Duration(10+random.IntN(10)) * time.Second)
		}
		time.Sleep(time.Minute)
		stop()
		loops.Wait()

		lapsed := uint64(0)
		for _, key := range items {
			got, _, err := b.Get(t.Context(), key, client.ReadOptions{})
			record := got.GetLease()
			if record.Status() != boardpb.ItemStatus_ITEM_STATUS_DONE || record.GetAttempts() != 1 || ts.granted[key] != 1 || ts.completed[key] != 1 {
				t.Fatalf("%s was handed out %d times and completed %d times: %v, %v", key, ts.granted[key], ts.completed[key], record, err)
			}
			lapsed += record.Generation - 1
		}
		if t.Logf("%d grants lapsed, and the lock had %d holders", lapsed, ts.granted[lock]); lapsed == 0 || ts.granted[lock] < rounds {
			t.Error("the faults met too few grants")
		}
	})
}
