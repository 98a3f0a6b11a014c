//go:build medium || long

package client_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

const retriedFor = 30 * time.Minute

type period struct{ from, until time.Duration }

// retriedRun is a run of workers with RetryFor on virtual time. Exactly its bad items must end up parked.
type retriedRun struct {
	retryFor    time.Duration // 0: retriedFor
	items       int
	workers     []int // the slots of each
	batch       int   // one failure fails a whole batch
	job, toFail time.Duration
	bad         []int
	saysSo      bool // the job parks a bad item
	deadSlots   int  // of the first worker
	outages     []period
	pauses      []period // of the queue

	teams      int // item n belongs to team n % teams
	fair       bool
	onlyTeam0  bool          // has the outages
	stopsAfter time.Duration // without waiting for the end of the queue
}

// providerCalls is what the provider has seen.
type providerCalls struct {
	sync.Mutex
	failed    int
	succeeded []time.Duration // when each call began
	took      time.Duration
}

func (r retriedRun) key(n int) string { return fmt.Sprintf("jobs/team%d/%05d", n%r.teams, n) }

func (r retriedRun) play(t *testing.T) *providerCalls {
	r.teams, r.job, r.toFail = max(1, r.teams), cmp.Or(r.job, time.Second), cmp.Or(r.toFail, 20*time.Millisecond)
	calls := new(providerCalls)
	synctest.Test(t, func(t *testing.T) {
		b := r.post(t)
		began := time.Now()
		ctx, stop := context.WithTimeout(t.Context(), cmp.Or(r.stopsAfter, 12*time.Hour))
		defer stop()
		var workers, operator sync.WaitGroup
		for i := range r.workers {
			workers.Go(func() { r.work(ctx, b, i, began, calls) })
		}
		operator.Go(func() { r.pauseQueue(ctx, b, began) })
		for c := b.counts(); c.Done+c.Parked < uint64(r.items) && ctx.Err() == nil; c = b.counts() {
			time.Sleep(time.Second)
		}
		calls.took = time.Since(began)
		stop()
		workers.Wait()
		operator.Wait()
		c := b.counts()
		unfinished := r.stopsAfter == 0 && c.Done != uint64(r.items-len(r.bad))
		if unfinished || c.Parked != uint64(len(r.bad)) { // no bad item can be done
			t.Errorf("after %v, the queue has %v, and %d items are bad", calls.took, c, len(r.bad))
		}
	})
	return calls
}

func (r retriedRun) post(t *testing.T) *jobBoard {
	settings := jobSettings(0, 0)
	settings.Namespaces[0].Pattern = "jobs/**"
	b := newJobBoard(t, 1, settings)
	if r.fair {
		b.rule(&boardpb.QueueSet{Pattern: "jobs/**", Fair: new(true)})
	}
	var items []*boardpb.Item
	for n := range r.items {
		items = append(items, &boardpb.Item{Key: r.key(n)})
	}
	for some := range slices.Chunk(items, 500) {
		b.postAll(some...)
	}
	return b
}

func (r retriedRun) pauseQueue(ctx context.Context, b *jobBoard, began time.Time) {
	for _, p := range r.pauses {
		for i, at := range []time.Duration{p.from, p.until} {
			select {
			case <-time.After(at - time.Since(began)):
				b.rule(&boardpb.QueueSet{Pattern: "jobs/**", Paused: new(i == 0)})
			case <-ctx.Done():
				return
			}
		}
	}
}

func (r retriedRun) failure(l *client.Lease, worker int, at time.Duration) error {
	n, _ := strconv.Atoi(l.Key()[len(l.Key())-5:])
	isDown := slices.ContainsFunc(r.outages, func(p period) bool { return p.from <= at && at < p.until })
	switch {
	case worker == 0 && l.Slot() < r.deadSlots:
		return errors.New("no CUDA device")
	case isDown && (!r.onlyTeam0 || n%r.teams == 0):
		return errors.New("the provider answered 503")
	case !slices.Contains(r.bad, n):
		return nil
	case r.saysSo:
		return client.Permanent(errors.New("the provider answered 400"))
	}
	return errors.New("the provider answered 500")
}

func (r retriedRun) work(ctx context.Context, b *jobBoard, worker int, began time.Time, calls *providerCalls) {
	call := func(_ context.Context, leases []*client.Lease) (results []client.ItemResult, err error) {
		at, lasts := time.Since(began), r.job
		for _, l := range leases {
			results, err = append(results, client.ItemResult{Lease: l}), cmp.Or(err, r.failure(l, worker, at))
		}
		calls.Lock()
		if err != nil {
			results, lasts = nil, r.toFail
			calls.failed++
		} else {
			calls.succeeded = append(calls.succeeded, at)
		}
		calls.Unlock()
		time.Sleep(lasts)
		return results, err
	}
	host := fmt.Sprint("host", worker)
	opts := client.WorkOptions{Pattern: "jobs/**", Concurrency: r.workers[worker], RetryFor: cmp.Or(r.retryFor, retriedFor),
		OnError: func(error) {}, Loop: client.LoopOptions{Process: &boardpb.Process{Host: host}}}
	if r.batch > 0 {
		b.wantError(b.agent(host).WorkBatch(ctx, opts, r.batch, call), nil)
		return
	}
	b.wantError(b.agent(host).Work(ctx, opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
		_, err := call(ctx, []*client.Lease{l})
		return client.Done{}, err
	}), nil)
}
