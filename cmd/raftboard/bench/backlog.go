package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Backlog is a fixed number of items that go through an empty queue and its workers.
type Backlog struct {
	Items int
	// Post returns once the queue has stored all items.
	Post func(ctx context.Context) error
	// Work runs the workers until ctx ends. It calls finished for each item whose result the queue has acknowledged.
	Work func(ctx context.Context, finished func()) error
	// Stored counts the items that the queue holds as done, with the right input and result.
	Stored func(ctx context.Context) (int, error)
}

// stallTime is how long the workers may go without finishing an item before the run fails.
const stallTime = time.Minute

// Drain posts a backlog and then runs its workers. The measured time lasts from the start of posting until the last
// item is finished, and an item's latency counts from that start too. Warmup, Duration and Rate do not apply.
func (l Load) Drain(ctx context.Context, b Backlog) (*Sample, error) {
	before := l.usage()
	for _, tell := range l.began {
		tell()
	}
	began := time.Now()
	if err := b.Post(ctx); err != nil {
		return nil, fmt.Errorf("posting: %w", err)
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	stalled := time.AfterFunc(stallTime, stop)
	defer stalled.Stop()
	s := &Sample{Errors: map[string]int64{}, latency: newHistogram()}
	var mu sync.Mutex
	err := b.Work(working, func() {
		mu.Lock()
		defer mu.Unlock()
		took := time.Since(began)
		stalled.Reset(stallTime)
		_ = s.latency.RecordValue(min(took.Microseconds(), slowest)) // this fails only for a value above slowest
		s.Ops++
		if s.Ops == int64(b.Items) {
			s.Seconds = took.Seconds()
			s.charge(before, l.usage())
			stop()
		}
	})
	if err := errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	if s.Ops != int64(b.Items) {
		return nil, fmt.Errorf("the workers finished %d items of %d", s.Ops, b.Items)
	}
	for _, wait := range l.settle {
		wait()
	}
	stored, err := b.Stored(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the results: %w", err)
	}
	if stored != b.Items {
		return nil, fmt.Errorf("the queue holds %d items of %d with their input and result", stored, b.Items)
	}
	return s, nil
}

// Backlog is the workload "work". PostAll posts the items, and one call of Work runs as many jobs at once as
// there are callers. Each job returns its input as the result.
func (b *Board) Backlog(items int) Backlog { return b.backlog(items, echo) }

func echo(ctx context.Context, lease *client.Lease) (client.Done, error) {
	input, err := lease.Input(ctx)
	return client.Done{Result: input}, err
}

func backlogKey(n int) string { return fmt.Sprint("claims/", n) }

func (b *Board) backlog(items int, job func(context.Context, *client.Lease) (client.Done, error)) Backlog {
	board := b.clients[0].Board(b.name)
	list := make([]*boardpb.Item, items)
	for i := range list {
		list[i] = &boardpb.Item{Key: backlogKey(i), Value: b.value}
	}
	return Backlog{Items: items,
		Post: func(ctx context.Context) error {
			_, err := board.PostAll(ctx, list, client.PostAllOptions{})
			return err
		},
		Work: func(ctx context.Context, finished func()) error {
			ctx, stop := context.WithCancel(ctx)
			defer stop()
			var failure error // needs no lock, because board.Work runs one callback at a time
			fail := func(err error) {
				if ctx.Err() == nil {
					failure = err
					stop()
				}
			}
			err := board.Work(ctx, client.WorkOptions{Pattern: allItems, Concurrency: b.t.Callers, OnError: fail,
				OnItem: func(a client.Attempt) {
					if a.Outcome == client.AttemptDone {
						finished()
					} else {
						fail(errors.Join(fmt.Errorf("an attempt ended as %v", a.Outcome), a.Err))
					}
				}}, job)
			return errors.Join(err, failure)
		},
		Stored: func(ctx context.Context) (n int, err error) {
			// Results would warn of the items that earlier rounds have purged.
			for page, err := range board.ResultPages(ctx, &wirepb.ResultsQuery{Pattern: allItems}, client.ReadOptions{}) {
				if err != nil {
					return n, err
				}
				for _, item := range page.GetItems() {
					if bytes.Equal(item.GetInput(), b.value) && bytes.Equal(item.GetResult(), b.value) {
						n++
					}
				}
			}
			return n, nil
		}}
}
