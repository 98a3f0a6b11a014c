package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"raftboard/cmd/raftboard/bench"
)

// options of a run.
type options struct {
	rounds      int
	callers     []int
	workloads   []string
	watchers    int
	writes      int // before a restart
	connections int
	warmup      time.Duration
	duration    time.Duration
	foreign     float64 // how much of the processors others may take while one side is measured
}

// runner lets both sides do the same work in turn.
type runner struct {
	o            options
	ours, theirs system
	progress     func(format string, args ...any)
	results      []*result // in the order in which they were first measured
}

// result is one line of the report, which grows by a pair in each round.
type result struct {
	workload string
	callers  int
	pairs    []pair
	dropped  int      // rounds in which others took the processor
	failures []string // rounds that had errors
}

// pair is one round: ours and theirs, right after each other.
type pair [2]outcome

// outcome is what one side did.
type outcome struct {
	sample *bench.Sample
	writes *bench.Sample // of a fan-out: the writes behind its events
	gap    time.Duration // of a failover, or a restart
	mib    float64       // of event streams
}

func (r *runner) result(workload string, callers int) *result {
	i := slices.IndexFunc(r.results, func(one *result) bool { return one.workload == workload && one.callers == callers })
	if i >= 0 {
		return r.results[i]
	}
	r.results = append(r.results, &result{workload: workload, callers: callers})
	return r.results[len(r.results)-1]
}

// run goes through all workloads once a round.
func (r *runner) run(ctx context.Context) error {
	for round := range r.o.rounds {
		for _, c := range contests() {
			for _, callers := range r.o.callers {
				if !slices.Contains(r.o.workloads, c.workload) {
					continue
				}
				err := r.turns(ctx, round, r.result(c.workload, callers), func(s system) (outcome, error) {
					name := c.theirs
					if s == r.ours {
						name = c.ours
					}
					return r.load(ctx, s, name, callers)
				})
				if err != nil {
					return err
				}
			}
		}
		for _, one := range []struct {
			workload string
			callers  int
			measure  func(context.Context, system) (outcome, error)
		}{{watch, r.o.watchers, r.fanout}, {failover, gapCallers, r.failover}, {restart, fillCallers, r.restart}} {
			if !slices.Contains(r.o.workloads, one.workload) {
				continue
			}
			err := r.turns(ctx, round, r.result(one.workload, one.callers), func(s system) (outcome, error) { return one.measure(ctx, s) })
			if err != nil {
				return err
			}
		}
		if err := r.faces(ctx, round); err != nil {
			return err
		}
	}
	return nil
}

// errDisturbed is a measurement during which other processes worked.
var errDisturbed = errors.New("other processes took the processor")

// turns measures both sides, in another order in each round, and keeps the pair if both are sound.
func (r *runner) turns(ctx context.Context, round int, to *result, measure func(system) (outcome, error)) error {
	r.progress("round %d of %d: %s with %d", round+1, r.o.rounds, to.workload, to.callers)
	var p pair
	sides := [2]system{r.ours, r.theirs}
	for turn := range sides {
		side := (turn + round) % len(sides)
		before := r.spent()
		var err error
		p[side], err = measure(sides[side])
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil && before.disturbed(r.spent(), r.o.foreign) {
			err = errDisturbed
		}
		switch {
		case errors.Is(err, errDisturbed):
			to.dropped++
			return nil
		case err != nil:
			to.failures = append(to.failures, fmt.Sprintf("%s: %v", [2]string{"raftboard", cmp.Or(baseline(to.workload), "etcd")}[side], err))
			return nil
		}
	}
	to.pairs = append(to.pairs, p)
	return nil
}

func (r *runner) load(ctx context.Context, s system, name string, callers int) (out outcome, err error) {
	p, err := s.open(ctx, callers)
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, p.close(ctx)) }()
	work, err := p.work(ctx, name)
	if err != nil {
		return out, err
	}
	l := bench.Load{Callers: callers, Warmup: r.o.warmup, Duration: r.o.duration, Kind: bench.Kind}
	if out.sample, err = l.Run(ctx, work); err != nil {
		return out, err
	}
	return out, out.sample.Failed()
}

func (r *runner) fanout(ctx context.Context, s system) (out outcome, err error) {
	p, err := s.open(ctx, 1)
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, p.close(ctx)) }()
	l := bench.Load{Warmup: r.o.warmup, Duration: r.o.duration, Kind: bench.Kind}
	if out.writes, out.sample, err = l.Fanout(ctx, r.o.watchers, p.feed()); err != nil {
		return out, err
	}
	return out, errors.Join(out.writes.Failed(), out.sample.Failed())
}

// spent is what the processors did so far, and our part of it.
type spent struct {
	at         time.Time
	busy, mine time.Duration
	known      bool // there is a /proc that says it
	processors int
}

func (r *runner) spent() spent {
	s := spent{at: time.Now()}
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return s
	}
	var user, nice, system, idle, wait, irq, soft, stolen int64
	if n, _ := fmt.Sscanf(string(text), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &wait, &irq, &soft, &stolen); n != 8 {
		return s
	}
	s.processors = strings.Count(string(text), "\ncpu")
	s.busy = time.Duration(user+nice+system+stolen) * bench.Tick
	s.mine, err = bench.TreeTime(slices.Concat(r.ours.pids(), r.theirs.pids()))
	s.known = err == nil
	return s
}

// disturbed tells whether others took more than a share until then. The kernel's own work for the disk
// counts as theirs.
func (s spent) disturbed(until spent, share float64) bool {
	if !s.known || !until.known {
		return false
	}
	foreign := until.busy - s.busy - (until.mine - s.mine)
	return float64(foreign) > share*float64(until.processors)*float64(until.at.Sub(s.at))
}
