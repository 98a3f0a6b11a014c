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

// Work is what callers, numbered from 0, do again and again. A caller does one thing at a time.
type Work struct {
	Do    func(ctx context.Context, caller int) error // one operation, which ends once it is acknowledged
	Ready func(ctx context.Context, caller int) error // before each operation, and no part of it; may be nil
}

// Load is a closed loop.
type Load struct {
	Callers  int
	Warmup   time.Duration
	Duration time.Duration      // of the window that counts
	Rate     int                // operations a second of all callers, at most; 0: as fast as they are answered
	Nodes    func() []int       // processes whose CPU time is to be measured; nil: none
	Kind     func(error) string // names an error for the count; nil: its text

	began  []func() // told when the window begins
	settle []func() // Drain waits for these before it reads the results
}

const (
	// mostErrors ends a load: a cluster that refuses answers fast, and nothing is learnt from more.
	mostErrors = 1000
	// drainTime is how long operations of the window may last beyond it.
	drainTime = 15 * time.Second
	// slowest is the longest latency that is told apart, in µs.
	slowest = 60_000_000
	// digits is how exactly latencies are kept: to one in a hundred.
	digits = 2
)

// Sample is what a load measured.
type Sample struct {
	Ops     int64
	Seconds float64
	Errors  map[string]int64 // by kind

	latency *hdrhistogram.Histogram // µs
	nodes   time.Duration           // CPU time of Load.Nodes; below 0: unknown
	self    time.Duration           // CPU time of this process
}

// charge records the CPU time that was spent in the window.
func (s *Sample) charge(before, after usage) {
	s.nodes, s.self = after.nodes-before.nodes, after.self-before.self
	if after.nodes < 0 || before.nodes < 0 {
		s.nodes = -1
	}
}

// Rate is operations a second.
func (s *Sample) Rate() float64 { return float64(s.Ops) / s.Seconds }

// Millis is the latency below which a share of the operations was, in ms: Millis(99) is the p99.
func (s *Sample) Millis(percent float64) float64 {
	return float64(s.latency.ValueAtPercentile(percent)) / 1000
}

// MaxMillis is the longest latency in ms.
func (s *Sample) MaxMillis() float64 { return float64(s.latency.Max()) / 1000 }

// NodeCPU and SelfCPU are µs of CPU time per operation, of the nodes and of this process; below 0
// where that is unknown.
func (s *Sample) NodeCPU() float64 { return perOp(s.nodes, s.Ops) }

// SelfCPU is the part of this process.
func (s *Sample) SelfCPU() float64 { return perOp(s.self, s.Ops) }

// NodeCores is how many cores the nodes kept busy; below 0 if that is unknown.
func (s *Sample) NodeCores() float64 {
	if s.nodes < 0 {
		return -1
	}
	return s.nodes.Seconds() / s.Seconds
}

func perOp(cpu time.Duration, ops int64) float64 {
	if cpu < 0 || ops == 0 {
		return -1
	}
	return float64(cpu.Microseconds()) / float64(ops)
}

// Failed is nil if every operation was done and there was one. Otherwise the sample says nothing
// about speed.
func (s *Sample) Failed() error {
	if len(s.Errors) > 0 {
		return fmt.Errorf("%d operations failed: %s", s.failures(), s.Reasons())
	}
	if s.Ops == 0 {
		return errors.New("no operation ended in time")
	}
	return nil
}

// tally is what one caller saw. It has a cache line of its own, being allocated with its histogram.
type tally struct {
	latency *hdrhistogram.Histogram
	errors  map[string]int64
}

// phases of a load, as its callers see them.
const (
	warming int32 = iota
	counting
	over
)

// Run keeps all callers at work until the window is over, or ctx ends, which is an error.
func (l Load) Run(ctx context.Context, w Work) (*Sample, error) {
	if l.Callers < 1 || l.Duration <= 0 {
		return nil, fmt.Errorf("%d callers for %v measure nothing", l.Callers, l.Duration)
	}
	calls, cancel := context.WithTimeout(ctx, l.Warmup+l.Duration+drainTime)
	defer cancel()
	var phase atomic.Int32
	if l.Warmup <= 0 { // or the first operations would be of none
		phase.Store(counting)
	}
	var failed atomic.Int64
	tooMany, ended := make(chan struct{}), make(chan struct{})
	tallies := make([]*tally, l.Callers)
	var all sync.WaitGroup
	for i := range tallies {
		t := &tally{latency: newHistogram(), errors: map[string]int64{}}
		tallies[i] = t
		p := l.pace(i)
		all.Go(func() { // ends with the window, or with calls
			for {
				p.rest(calls, ended)
				seen := phase.Load()
				if seen == over || calls.Err() != nil {
					return
				}
				took, err := w.once(calls, i)
				if err != nil {
					t.errors[l.kind(err)]++
					if failed.Add(1) == mostErrors {
						close(tooMany)
					}
				} else if seen == counting {
					t.latency.RecordValue(min(took.Microseconds(), slowest))
				}
			}
		})
	}
	rest(ctx, l.Warmup, tooMany)
	before := l.usage()
	for _, tell := range l.began {
		tell()
	}
	phase.Store(counting)
	began := time.Now()
	rest(ctx, l.Duration, tooMany)
	phase.Store(over)
	close(ended)
	s := &Sample{Seconds: time.Since(began).Seconds(), Errors: map[string]int64{}, latency: newHistogram()}
	s.charge(before, l.usage())
	all.Wait()
	for _, t := range tallies {
		s.latency.Merge(t.latency)
		for kind, n := range t.errors {
			s.Errors[kind] += n
		}
	}
	s.Ops = s.latency.TotalCount()
	return s, ctx.Err()
}

// pace is when a caller may begin its next operation. One that is late does not catch up: a load
// stays closed, and what it does a second says whether it kept its rate.
type pace struct {
	every time.Duration // 0: at once
	next  time.Time
}

func (l Load) pace(caller int) *pace {
	if l.Rate == 0 {
		return &pace{}
	}
	every := time.Duration(l.Callers) * time.Second / time.Duration(l.Rate)
	return &pace{every: every, next: time.Now().Add(every * time.Duration(caller) / time.Duration(l.Callers))}
}

func (p *pace) rest(ctx context.Context, ended <-chan struct{}) {
	if p.every == 0 {
		return
	}
	if early := time.Until(p.next); early > 0 {
		rest(ctx, early, ended)
		p.next = p.next.Add(p.every)
		return
	}
	p.next = time.Now().Add(p.every)
}

func (w Work) once(ctx context.Context, caller int) (time.Duration, error) {
	if w.Ready != nil {
		if err := w.Ready(ctx, caller); err != nil {
			return 0, err
		}
	}
	began := time.Now()
	err := w.Do(ctx, caller)
	return time.Since(began), err
}

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, slowest, digits) }

func (l Load) kind(err error) string {
	if l.Kind == nil {
		return err.Error()
	}
	return l.Kind(err)
}

// rest waits for d, or until somebody has had enough.
func rest(ctx context.Context, d time.Duration, enough <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-enough:
	case <-ctx.Done():
	}
}
