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
	wirepb "raftboard/transport/pb"
)

// troubledRun is one scenario of the policy for trouble outside an item. Exactly its bad items must end up parked.
type troubledRun struct {
	items    int
	every    time.Duration // between posts; 0: all at the start
	job      time.Duration // of a success; a failure takes 20 ms
	bad      func(item int) bool
	outage   [2]time.Duration
	machines []machine
	within   time.Duration
	check    func(t *testing.T, b *jobBoard) // runs beside the workers
}

type machine struct {
	opts        client.WorkOptions
	batch       int
	from, until time.Duration
	job         func(l *client.Lease, at time.Duration) error // comes before the scenario's
}

func untilEmpty(n int) client.WorkOptions {
	return client.WorkOptions{Concurrency: n, UntilEmpty: true}
}

// patient has the options of the manual's recipes.
func patient(n int) client.WorkOptions {
	return client.WorkOptions{Concurrency: n, UntilEmpty: true, RetryFor: 30 * time.Minute}
}

func itemKey(n int) string { return fmt.Sprintf("jobs/%04d", n) }

func itemsBetween(from, to int) func(int) bool {
	return func(n int) bool { return from <= n && n < to }
}

func outOfCredit(*client.Lease, time.Duration) error { return errors.New("out of credit") }

func deadSlots(dead ...int) func(*client.Lease, time.Duration) error {
	return func(l *client.Lease, _ time.Duration) error {
		if slices.Contains(dead, l.Slot()) {
			return errors.New("no CUDA device")
		}
		return nil
	}
}

func takes(d time.Duration) func(*client.Lease, time.Duration) error {
	return func(*client.Lease, time.Duration) error { time.Sleep(d); return nil }
}

func whoShows(at time.Duration, wanted func(*wirepb.ProcessRow) bool) func(*testing.T, *jobBoard) {
	return func(t *testing.T, b *jobBoard) {
		time.Sleep(at)
		who, _, err := b.Who(t.Context(), 10, client.ReadOptions{})
		if !slices.ContainsFunc(who.GetRows(), func(row *wirepb.WhoRow) bool { return slices.ContainsFunc(row.Processes, wanted) }) {
			t.Errorf("who answers %v, %v", who, err)
		}
	}
}

func doneBy(at time.Duration, item int) func(*testing.T, *jobBoard) {
	return func(t *testing.T, b *jobBoard) {
		if time.Sleep(at); b.item(itemKey(item)).Status() != boardpb.ItemStatus_ITEM_STATUS_DONE {
			t.Errorf("after %v, the item is %v", at, b.item(itemKey(item)))
		}
	}
}

func troubledRuns() map[string]troubledRun {
	const s, m = time.Second, time.Minute
	return map[string]troubledRun{
		"ten seconds of outage": {items: 60, job: s, outage: [2]time.Duration{1500 * time.Millisecond, 12 * s}, machines: []machine{{opts: patient(16)}}, within: 25 * s},
		"an outage with two attempts": {items: 60, job: s, outage: [2]time.Duration{1500 * time.Millisecond, 12 * s}, within: 25 * s,
			machines: []machine{{opts: client.WorkOptions{Concurrency: 16, UntilEmpty: true, RetryFor: 30 * m, MaxAttempts: 2}}}},
		"an outage from the start": {items: 30, job: s, outage: [2]time.Duration{0, 10 * s}, machines: []machine{{opts: patient(4)}}, within: 30 * s},
		"twenty minutes of outage": {items: 100, job: s, outage: [2]time.Duration{3 * s, 20 * m}, machines: []machine{{opts: patient(4)}, {opts: patient(1)}}, within: 22 * m},
		"an outage of many small workers": {items: 40, job: s, outage: [2]time.Duration{1500 * time.Millisecond, 12 * s}, within: 30 * s,
			machines: slices.Repeat([]machine{{opts: patient(1)}}, 12)},
		"an outage in batches":         {items: 200, job: s, outage: [2]time.Duration{2 * s, m}, machines: []machine{{opts: patient(2), batch: 8}}, within: 2 * m},
		"an outage without the option": {items: 200, job: 2 * s, outage: [2]time.Duration{m, 100 * s}, machines: []machine{{opts: client.WorkOptions{Concurrency: 4}}}, within: 3 * m},
		"an outage in a trickle":       {items: 6, every: m, job: s, outage: [2]time.Duration{30 * s, 200 * s}, machines: []machine{{opts: client.WorkOptions{Concurrency: 2, RetryFor: 30 * m}}}, within: 6 * m},
		"bad items in a trickle":       {items: 10, every: 10 * s, job: s, bad: func(n int) bool { return n != 0 && n != 8 }, machines: []machine{{}}, within: 97 * s, check: doneBy(84*s, 8)},
		"a machine over its quota": {items: 60, job: s, within: 20 * s, check: whoShows(5*s, func(p *wirepb.ProcessRow) bool { return p.RestsMs > 3_500_000 }),
			machines: []machine{{opts: untilEmpty(4)}, {opts: untilEmpty(4), job: func(*client.Lease, time.Duration) error { return client.PauseWorker(time.Hour, errors.New("429")) }}}},
		"a quota in batches": {items: 60, job: s, within: 12 * s, machines: []machine{{opts: untilEmpty(2), batch: 4},
			{opts: untilEmpty(2), batch: 4, job: func(*client.Lease, time.Duration) error { return client.PauseWorker(time.Hour, errors.New("429")) }}}},
		"the healthy worker restarts": {items: 60, job: s, within: 3 * m,
			machines: []machine{{opts: untilEmpty(1), until: 4 * s}, {opts: untilEmpty(2), from: s, job: outOfCredit}, {opts: untilEmpty(1), from: 100 * s}}},
		"it restarts after its first long job": {items: 20, job: s, within: 3 * m,
			machines: []machine{{opts: untilEmpty(1), until: 4 * s, job: takes(m)}, {opts: untilEmpty(1), from: s, job: outOfCredit}, {opts: untilEmpty(1), from: 100 * s}}},
		"a broken machine":            {items: 20, job: m, machines: []machine{{opts: untilEmpty(2)}, {opts: untilEmpty(4), from: s, job: outOfCredit}}, within: 11 * m},
		"a broken machine in batches": {items: 100, job: s, machines: []machine{{opts: untilEmpty(2), batch: 4}, {opts: untilEmpty(2), batch: 4, from: s, job: outOfCredit}}, within: 40 * s},
		"a dead slot": {items: 40, job: 10 * s, machines: []machine{{opts: untilEmpty(4), job: deadSlots(2)}}, within: 150 * s,
			check: whoShows(5*s, func(p *wirepb.ProcessRow) bool { return slices.Equal(p.FailingSlots, []uint32{2}) && !p.BackingOff })},
		"a dead slot and few items": {items: 4, job: m, machines: []machine{{opts: untilEmpty(4), job: deadSlots(0)}}, within: 135 * s},
		"a dead slot in a trickle":  {items: 30, every: 5 * s, job: s, machines: []machine{{opts: client.WorkOptions{Concurrency: 2}, job: deadSlots(0)}}, within: 152 * s},
		"a dead slot in batches":    {items: 80, job: 2 * s, machines: []machine{{opts: untilEmpty(4), batch: 4, job: deadSlots(1)}}, within: 35 * s},
		"two dead slots":            {items: 40, job: 10 * s, machines: []machine{{opts: untilEmpty(4), job: deadSlots(1, 3)}}, within: 220 * s},
		"bad items beside a long job": {items: 42, job: s, bad: itemsBetween(1, 41), within: 150 * s, check: doneBy(4*s, 41),
			machines: []machine{{opts: untilEmpty(1), job: func(l *client.Lease, _ time.Duration) error {
				if l.Key() == itemKey(0) {
					time.Sleep(2 * m)
				}
				return nil
			}}, {opts: untilEmpty(1), from: s}}},
		"the better worker drains": {items: 2, job: s, within: 125 * s, check: func(t *testing.T, b *jobBoard) {
			whoShows(46*s, (*wirepb.ProcessRow).GetDraining)(t, b)
			doneBy(2*s, 1)(t, b)
		}, machines: []machine{{opts: untilEmpty(1), until: 45 * s, job: takes(2 * m)}, {opts: untilEmpty(1), from: s, job: func(l *client.Lease, _ time.Duration) error {
			if l.Attempt() < 3 {
				return errors.New("bad luck")
			}
			return nil
		}}}},
		"a bad block in the middle":  {items: 300, job: s, bad: itemsBetween(100, 160), machines: []machine{{opts: untilEmpty(4)}}, within: 70 * s},
		"a bad block at the end":     {items: 300, job: s, bad: itemsBetween(240, 300), machines: []machine{{opts: untilEmpty(2)}, {opts: untilEmpty(2)}}, within: 75 * s},
		"a command that never works": {items: 100, bad: itemsBetween(0, 100), machines: []machine{{opts: untilEmpty(4)}, {opts: untilEmpty(1)}}, within: 6 * s},
		"the same with idle slots":   {items: 10, bad: itemsBetween(0, 10), machines: []machine{{opts: untilEmpty(32)}}, within: 7 * s},
		"the same in batches":        {items: 100, bad: itemsBetween(0, 100), machines: []machine{{opts: untilEmpty(2), batch: 8}}, within: 7 * s},
		"an item that always gets a 429": {items: 21, job: s, within: 110 * s, check: doneBy(30*s, 20), machines: []machine{{opts: patient(1), job: func(l *client.Lease, at time.Duration) error {
			if l.Key() == itemKey(0) && at < 100*s {
				return client.PauseWorker(2*s, nil)
			}
			return nil
		}}}},
		"an outage at the end, after passing errors": {items: 200, job: s, outage: [2]time.Duration{45 * s, 70 * s}, within: 2 * m,
			machines: []machine{{opts: patient(4), job: func(l *client.Lease, _ time.Duration) error {
				if l.Attempt() == 1 && l.Key()[len(l.Key())-1] == '0' {
					return errors.New("connection reset")
				}
				return nil
			}}}},
		"jobs that poll": {items: 40, job: s, bad: itemsBetween(10, 13), within: 80 * s, machines: []machine{{opts: untilEmpty(4), job: func(l *client.Lease, at time.Duration) error {
			if at < m {
				return client.RetryAfter(5*s, errors.New("not yet"))
			}
			return nil
		}}}},
	}
}

func TestTroubleOutsideAnItemDoesNotParkIt(t *testing.T) {
	t.Parallel()
	for name, run := range troubledRuns() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Log(run.play(t))
		})
	}
}

// play returns the virtual time until every item is done or parked.
func (r troubledRun) play(t *testing.T) (took time.Duration) {
	if r.bad == nil {
		r.bad = itemsBetween(0, 0)
	}
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		var items []*boardpb.Item
		for n := range r.items {
			items = append(items, &boardpb.Item{Key: itemKey(n), DelayMs: int64(n) * r.every.Milliseconds()})
		}
		items[0].Priority = new(uint32(1)) // so that it comes first again and again
		b.postAll(items...)
		began := time.Now()
		ctx, stop := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for i, m := range r.machines {
			all.Go(func() { r.work(ctx, b, m, fmt.Sprint("host", i), began) })
		}
		if r.check != nil {
			r.check(t, b)
		}
		for c := b.counts(); c.Done+c.Parked < uint64(r.items); c = b.counts() {
			if time.Sleep(250 * time.Millisecond); time.Since(began) > r.within {
				t.Errorf("after %v, the queue has %v", r.within, c)
				break
			}
		}
		took = time.Since(began)
		stop()
		all.Wait()
		for n := range r.items {
			if l := b.item(itemKey(n)); r.bad(n) != (l.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED) {
				t.Fatalf("the queue has %v, with %v", b.counts(), l)
			}
		}
	})
	return took
}

func (r troubledRun) work(ctx context.Context, b *jobBoard, m machine, host string, began time.Time) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(m.until, 24*time.Hour))
	defer cancel()
	time.Sleep(m.from)
	m.opts.Pattern, m.opts.MaxAttempts, m.opts.Loop.Process = "jobs/*", cmp.Or(m.opts.MaxAttempts, 3), &boardpb.Process{Host: host}
	run := func(_ context.Context, leases []*client.Lease) (results []client.ItemResult, _ error) {
		lasts := 20 * time.Millisecond
		for _, l := range leases {
			n, _ := strconv.Atoi(l.Key()[len("jobs/"):])
			result, at := client.ItemResult{Lease: l}, time.Since(began)
			if m.job != nil {
				result.Err = m.job(l, at)
			}
			switch {
			case result.Err != nil:
			case r.outage[0] <= at && at < r.outage[1]:
				result.Err = errors.New("the provider answered 503")
			case r.bad(n):
				result.Err = errors.New("the provider answered 400")
			default:
				lasts = r.job * time.Duration(90+n*7%21) / 100 // so that some succeed after an outage has begun
			}
			results = append(results, result)
		}
		time.Sleep(lasts)
		return results, nil
	}
	var err error
	if m.batch > 0 {
		err = b.agent(host).WorkBatch(ctx, m.opts, m.batch, run)
	} else {
		err = b.agent(host).Work(ctx, m.opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			results, _ := run(ctx, []*client.Lease{l})
			return client.Done{}, results[0].Err
		})
	}
	if _, stuck := errors.AsType[*client.StuckError](err); !stuck {
		b.wantError(err, nil)
	}
}
