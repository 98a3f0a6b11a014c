package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Feed is one key that somebody writes and others watch. Its versions count from 1.
type Feed struct {
	// Write writes the next version and returns once that is acknowledged.
	Write func(ctx context.Context) error
	// Watch opens a watch that misses no later write; next waits for the next version it is told of.
	Watch func(ctx context.Context, watcher int) (next func(context.Context) (version uint64, err error), err error)
}

// fanout is one writer, and watchers that know when it sent what they hear of.
type fanout struct {
	f        Feed
	sent     []atomic.Int64 // when a version was sent, ns since start; below 0: before the window. A ring
	start    time.Time
	counting atomic.Bool
	last     atomic.Uint64 // the last version that counts, once it is known
}

// keptStamps bounds the writes that a watcher may lag behind.
const keptStamps = 1 << 20

// Fanout lets one caller write as fast as it is answered while watchers listen. Of deliveries an
// operation is one event at one watcher, and its latency the time from before the write was sent.
// A version that a watcher was not told of is an error.
func (l Load) Fanout(ctx context.Context, watchers int, f Feed) (writes, deliveries *Sample, err error) {
	o := &fanout{f: f, sent: make([]atomic.Int64, keptStamps), start: time.Now()}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the watches
	heard := make([]*hdrhistogram.Histogram, watchers)
	errs := make([]error, watchers)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	for i := range watchers {
		next, err := f.Watch(ctx, i)
		if err != nil {
			return nil, nil, fmt.Errorf("opening watch %d of %d: %w", i+1, watchers, err)
		}
		heard[i] = newHistogram()
		all.Go(func() { errs[i] = o.listen(ctx, next, heard[i]) }) // ends behind the last version, or with ctx
	}
	l.Callers, l.began = 1, append(l.began, func() { o.counting.Store(true) })
	var version uint64
	writes, err = l.Run(ctx, Work{Do: func(ctx context.Context, _ int) error {
		version++
		o.stamp(version)
		return f.Write(ctx)
	}})
	if err != nil || writes.Failed() != nil {
		return writes, &Sample{Errors: map[string]int64{}, latency: newHistogram()}, err
	}
	o.last.Store(version)
	if err := f.Write(ctx); err != nil { // so that everybody hears that there is no more
		return nil, nil, err
	}
	late := time.AfterFunc(drainTime, cancel)
	defer late.Stop()
	all.Wait()
	deliveries = &Sample{Seconds: writes.Seconds, Errors: map[string]int64{}, latency: newHistogram(), nodes: writes.nodes, self: writes.self}
	for i, h := range heard {
		deliveries.latency.Merge(h)
		if errs[i] != nil {
			deliveries.Errors[errs[i].Error()]++
		}
	}
	deliveries.Ops = deliveries.latency.TotalCount()
	return writes, deliveries, nil
}

func (o *fanout) stamp(version uint64) {
	at := int64(time.Since(o.start))
	if !o.counting.Load() {
		at = -at
	}
	o.sent[version%keptStamps].Store(at)
}

var errSkipped = errors.New("a version did not arrive")

// listen hears every version once, in order, until the last one is behind it.
func (o *fanout) listen(ctx context.Context, next func(context.Context) (uint64, error), h *hdrhistogram.Histogram) error {
	took := make([]int64, 0, 512) // a thousand histograms fit no cache, so each is written now and then
	record := func() {
		for _, us := range took {
			h.RecordValue(us)
		}
		took = took[:0]
	}
	defer record()
	for want := uint64(1); ; want++ {
		version, err := next(ctx)
		if err != nil {
			return err
		}
		if version != want {
			return errSkipped
		}
		if last := o.last.Load(); last > 0 && version > last {
			return nil
		}
		if at := o.sent[version%keptStamps].Load(); at > 0 {
			if len(took) == cap(took) {
				record()
			}
			took = append(took, min((time.Since(o.start)-time.Duration(at)).Microseconds(), slowest))
		}
	}
}
