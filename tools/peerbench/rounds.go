package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"raftboard/cmd/raftboard/bench"
	"raftboard/internal/concurrent"
)

// options of a run.
type options struct {
	rounds       int
	callers      []int
	workloads    []string
	peers        []string
	watchers     int
	writes       int // before a restart
	items        int // of work
	entries      int // of search
	commands     int // of work-command
	connections  int
	warmup       time.Duration
	duration     time.Duration
	longRounds   int // of set-long and restart
	longDuration time.Duration
	rtt          time.Duration // between any two nodes; 0 is loopback
	foreign      float64       // how much of the processors others may take while one side is measured
}

// runner lets the systems do the same work in turn.
type runner struct {
	o        options
	systems  map[string]system // by name
	progress func(format string, args ...any)
	text     corpus    // of search, once it is read
	results  []*result // in the order of the report
}

// result is one line of the report, which grows by a pair in each round.
type result struct {
	contest
	callers  int
	rtt      time.Duration
	pairs    []pair
	dropped  int      // rounds in which others took the processor
	failures []string // rounds that had errors
}

// pair is one round: ours and theirs.
type pair [2]outcome

// outcome is what one side did.
type outcome struct {
	sample *bench.Sample
	writes *bench.Sample // of a fan-out: the writes behind its events
	gap    time.Duration // of a failover, a restart, or a run of commands
	items  int           // of whole workers and work-command, or the entries of search
	filled int           // writes before a restart
	mib    float64       // of event streams

	searches map[string]time.Duration // by workload
}

// plan lists the lines of the report that the options choose.
func (o options) plan() (results []*result) {
	for _, c := range contests() {
		if slices.ContainsFunc(o.workloads, c.chosenBy) && (c.peer == raftboard || slices.Contains(o.peers, c.peer)) {
			for _, callers := range o.callersOf(c.workload) {
				results = append(results, &result{contest: c, callers: callers, rtt: o.rtt})
			}
		}
	}
	return results
}

func (o options) callersOf(workload string) []int {
	switch workload {
	case watch, streams:
		return []int{o.watchers}
	case failover, failoverStopped:
		return []int{gapCallers}
	case restart:
		return []int{fillCallers}
	case httpVsGRPC, mcpVsGRPC, search, searchCommon, searchFirst:
		return []int{1}
	case setLong, wholeWorkers, workRules:
		return []int{slices.Max(o.callers)}
	case workCommand:
		return []int{commandJobs}
	}
	return o.callers
}

// heat is the results that share one measurement of raftboard in each round.
type heat []*result

func heats(results []*result) (all []heat) {
	for _, one := range results {
		if i := slices.IndexFunc(all, func(h heat) bool { return h[0].ours == one.ours && h[0].callers == one.callers }); i >= 0 {
			all[i] = append(all[i], one)
		} else {
			all = append(all, heat{one})
		}
	}
	return all
}

// run goes through the short workloads once a round. The long ones come last, so that what they leave
// in logs and files does not weigh on the others.
func (r *runner) run(ctx context.Context) error {
	all := heats(r.results)
	for round := range r.o.rounds {
		for _, h := range all {
			if !slices.Contains([]string{streams, restart, setLong, wholeWorkers, workRules}, h[0].workload) {
				r.turns(ctx, round, h)
			}
		}
	}
	for _, h := range slices.Backward(all) { // restart leaves the most
		switch h[0].workload {
		case streams: // once, since other processes do not disturb memory
			r.progress("%d event streams for a minute", r.o.watchers)
			if m, err := r.streams(ctx); ctx.Err() == nil {
				h[0].record(pair{{mib: m.peak}, {mib: m.first}}, err, nil)
			}
		case setLong, restart:
			for round := range r.o.longRounds {
				r.turns(ctx, round, h)
			}
		case wholeWorkers, workRules:
			for round := range r.o.rounds {
				r.turns(ctx, round, h)
			}
		}
	}
	return ctx.Err()
}

// errDisturbed is a measurement during which other processes worked.
var errDisturbed = errors.New("other processes took the processor")

// turns measures one round of a heat. raftboard's turn is in the middle, as near as it can be to each
// of the others, and every other round goes backwards.
func (r *runner) turns(ctx context.Context, round int, h heat) {
	type turn struct {
		system, work string
		outcome
		err error
	}
	ours := &turn{system: raftboard, work: h[0].ours}
	var theirs, order []*turn
	for i, one := range h {
		if i == 0 || one.peer != h[i-1].peer || one.theirs != h[i-1].theirs {
			order = append(order, &turn{system: one.peer, work: one.theirs})
		}
		theirs = append(theirs, order[len(order)-1])
	}
	order = slices.Insert(order, len(order)/2, ours)
	if round%2 == 1 {
		slices.Reverse(order)
	}
	for _, t := range order {
		r.progress("round %d: %s with %d on %s", round+1, t.work, h[0].callers, t.system)
		t.outcome, t.err = r.undisturbed(ctx, r.systems[t.system], t.work, h[0].callers)
		if ctx.Err() != nil {
			return
		}
		if ours.err != nil {
			break // there is nothing to compare the rest with
		}
	}
	for i, one := range h {
		one.record(pair{ours.outcome, theirs[i].outcome}, ours.err, theirs[i].err)
	}
}

// record keeps a pair if both its sides are sound.
func (r *result) record(p pair, ours, theirs error) {
	switch {
	case ours != nil && !errors.Is(ours, errDisturbed):
		r.failures = append(r.failures, fmt.Sprintf("%s: %v", raftboard, ours))
	case theirs != nil && !errors.Is(theirs, errDisturbed):
		r.failures = append(r.failures, fmt.Sprintf("%s: %v", r.peer, theirs))
	case ours != nil || theirs != nil:
		r.dropped++
	default:
		r.pairs = append(r.pairs, p)
	}
}

// undisturbed takes one turn, and returns errDisturbed if it did not have the machine to itself.
func (r *runner) undisturbed(ctx context.Context, s system, work string, callers int) (outcome, error) {
	if err := await(ctx, "the nodes did not become idle", r.idle); err != nil {
		return outcome{}, err
	}
	before := r.spent()
	out, err := r.take(ctx, s, work, callers)
	if err == nil && before.disturbed(r.spent(), r.o.foreign) {
		err = errDisturbed
	}
	return out, err
}

// idle fails while nodes still clear up after the last turn, which the next system would pay for.
func (r *runner) idle(ctx context.Context) error {
	const window = 150 * time.Millisecond
	before := r.spent()
	if err := concurrent.Sleep(ctx, window); err != nil {
		return err
	}
	if used := r.spent().mine - before.mine; used > window/5 {
		return fmt.Errorf("they used %v of CPU time in %v", used, window)
	}
	return nil
}

// take measures one work at a new place.
func (r *runner) take(ctx context.Context, s system, name string, callers int) (out outcome, err error) {
	if name == watch {
		callers = 1 // the writer
	}
	p, err := s.open(ctx, callers)
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, p.close(ctx)) }()
	l := bench.Load{Callers: callers, Warmup: r.o.warmup, Duration: r.o.duration, Kind: bench.Kind}
	switch name {
	case failover:
		return measureFailover(ctx, p.(store), killed)
	case failoverStopped:
		return measureFailover(ctx, p.(store), stopped)
	case restart:
		return r.restart(ctx, p.(store))
	case watch:
		if out.writes, out.sample, err = l.Fanout(ctx, r.o.watchers, p.(watchable).feed()); err != nil {
			return out, err
		}
		return out, errors.Join(out.writes.Failed(), out.sample.Failed())
	case wholeWorkers:
		out.items = r.o.items
		out.sample, err = l.Drain(ctx, p.(workerQueue).Backlog(out.items))
		return out, err
	case workRules:
		out.items = r.o.items
		out.sample, err = l.Drain(ctx, p.(boardPlace).BacklogWithRules(out.items))
		return out, err
	case search:
		out.items = r.o.entries
		out.searches, err = r.search(ctx, p.(searcher))
		return out, err
	case workCommand:
		out.items = r.o.commands
		out.gap, err = p.(commandRunner).runCommands(ctx, out.items)
		return out, err
	case setLong:
		name, l.Duration = set, r.o.longDuration
	}
	work, err := p.(store).work(ctx, name)
	if err != nil {
		return out, err
	}
	if out.sample, err = l.Run(ctx, work); err != nil {
		return out, err
	}
	return out, out.sample.Failed()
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
	var pids []int
	for _, one := range r.systems {
		pids = append(pids, one.pids()...)
	}
	s.mine, err = bench.TreeTime(pids)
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
