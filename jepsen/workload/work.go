package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	wirepb "raftboard/transport/pb"
)

// Work is W5: items are posted at the pace of the run, and workers claim, renew, store partial
// work, write outside, complete and fail them; now and then they count themselves on a tally
// that all of them change. The first worker crashes while it holds an item, and another
// process takes its place; the second is paused past its lease and then hands in late; the
// third fails at least once. In longer runs this happens again and again. An item that was
// given back twice is parked, and the poster retries it. Every third item has a priority, and may
// have prerequisites and a delay.
//
// The zero value makes as many workers and steps as keep up with the rate.
type Work struct {
	Items   int           // at most so many; 0: as long as the load lasts
	Workers int           // at least 3, so that somebody is left for what the first two lose
	Lease   time.Duration // of each item
	Step    time.Duration // the longest time that half an item takes
	Backlog int           // how many items that no worker asks for are posted first
	Steered bool          // items are also cancelled, retried, edited, assigned, paused and limited, and claims wait
}

const (
	items   = "claims/*"
	tallies = "tally/*"
	results = "results/*/**"

	// perItem is how many operations an item costs, about: posted, claimed, half done, done,
	// and now and then a failure, an empty claim or the tally.
	perItem      = 4.5
	maxAttempts  = 2
	busy         = 0.5 // the part of their time that workers need to keep up
	fewest, most = 5, 24
	perTally     = 120             // items until another tally takes its place
	callPatience = 4 * time.Second // of one try of a call
	// straggler is how long a post whose answer was lost may be on its way.
	straggler = 8 * time.Second
)

// Name implements Workload.
func (Work) Name() string { return "work" }

// Watched implements Workload.
func (Work) Watched() bool { return true }

// Settings of the board that W5 needs.
func (Work) Settings() *boardpb.BoardSettings {
	return &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
		{Pattern: items, Mode: boardpb.Mode_MODE_LEASED, Purpose: "items of the fault tests", MaxAttempts: maxAttempts},
		{Pattern: results, Mode: boardpb.Mode_MODE_OWNED, Purpose: "what workers made"},
		{Pattern: tallies, Mode: boardpb.Mode_MODE_SHARED, Purpose: "what all workers change"},
		{Pattern: paidItems, Mode: boardpb.Mode_MODE_LEASED, Purpose: "items under a budget", MaxAttempts: maxAttempts},
	}}
}

// fitted fills in what was left open, so that the workers are busy about half of the time.
func (w Work) fitted(rate int) Work {
	if rate <= 0 {
		w.Workers, w.Step = cmp.Or(w.Workers, fewest), cmp.Or(w.Step, time.Second)
	}
	w.Workers = cmp.Or(w.Workers, min(max(rate/10, fewest), most))
	w.Lease = cmp.Or(w.Lease, 3*time.Second)
	if w.Step == 0 {
		w.Step = time.Duration(busy * float64(w.Workers) * perItem * float64(time.Second) / float64(rate))
		w.Step = min(max(w.Step, 20*time.Millisecond), time.Second)
	}
	return w
}

// staff is what the processes of one run share.
type staff struct {
	work   Work
	env    Env
	load   context.Context // ends when nothing new is to be invented
	hard   context.Context // ends when the run has to return
	poster *client.Client
	out    *outside
	equip  func(p *process) (between func(context.Context), lay func()) // what else a process does; nil: nothing
	done   atomic.Int64                                                 // completions that were acknowledged

	paying atomic.Bool  // and budgets too
	lost   atomic.Int64 // when the last call ended that may still add work; 0: none did
}

// Run implements Workload: the items are posted until the load ends, and Run returns when all
// are done, or ctx ends.
func (w Work) Run(ctx context.Context, e Env) error { return w.run(ctx, e, nil) }

func (w Work) run(ctx context.Context, e Env, equip func(*process) (func(context.Context), func())) error {
	load, cancel := e.loading(ctx)
	defer cancel()
	working, dismiss := context.WithCancel(ctx)
	c, err := e.Cluster.Dial("poster", 0)
	if err != nil {
		dismiss()
		return err
	}
	defer c.Close()
	var group sync.WaitGroup
	defer group.Wait()
	defer dismiss() // before the wait
	s := &staff{work: w.fitted(e.Rate), env: e, load: load, hard: ctx, poster: c, out: newOutside(e.Log), equip: equip}
	if err := s.postBacklog(); err != nil {
		return fmt.Errorf("post the backlog: %w", err)
	}
	for i := range s.work.Workers {
		group.Go(func() { s.employ(working, i, fmt.Sprintf("worker-%d", i+1), nil) })
	}
	watching, unwatch := context.WithCancel(ctx)
	defer unwatch() // before the wait
	posting, err := e.dialHTTP("poster", 0)
	retrying, err2 := e.dialHTTP("poster", 1)
	if err := cmp.Or(err, err2); err != nil {
		return err
	}
	group.Go(func() { s.retryParked(watching, retrying) })
	var steerer sync.WaitGroup
	if w.Steered {
		steerer.Go(func() { s.steer(working, &group) })
	}
	s.post(posting)
	steerer.Wait()
	s.awaitAll()
	dismiss()
	unwatch()
	if group.Wait(); s.paying.Load() { // no report is under way now, so the sum must be exact
		s.readBudget("poster", c, paidItems)
	}
	return nil
}

// shortly is how long one try of a call may take: mostly longer than an election, and now and
// then so short that its outcome is unknown while there is one.
func shortly(dice *rand.Rand) time.Duration {
	if dice.IntN(6) == 0 {
		return 100*time.Millisecond + time.Duration(dice.Int64N(int64(600*time.Millisecond)))
	}
	return callPatience
}

// interval is how long the poster waits between two items, about.
func (s *staff) interval() time.Duration {
	if s.env.Rate <= 0 {
		return s.work.Step / 4
	}
	return time.Duration(perItem * float64(time.Second) / float64(s.env.Rate))
}

// post puts items on the board while the load lasts.
func (s *staff) post(web *httpCaller) {
	defer web.close()
	b, dice := s.poster.Board(s.env.Board), s.env.dice(-1)
	var posted []string
	for i := 0; (s.work.Items == 0 || i < s.work.Items) && rest(s.load, time.Duration(1+dice.Int64N(2*int64(s.interval())))); i++ {
		key := itemKey(i)
		value := fmt.Sprintf(`{"item":%d}`, i)
		op := history.Op{Client: "poster", Kind: history.Post, Key: key, Args: history.Args{Value: value}}
		callCtx, cancel := context.WithTimeout(s.hard, shortly(dice))
		_, err := s.env.call(callCtx, op, func(ctx context.Context) (*boardpb.Result, error) {
			switch ordered := i%3 == 2; {
			case web != nil && ordered:
				return web.postItem(ctx, orderedItem(key, value, posted, dice))
			case web != nil:
				return web.postItem(ctx, &boardpb.Item{Key: key, Value: []byte(value)})
			case ordered:
				return b.Enqueue(ctx, &boardpb.Enqueue{Items: []*boardpb.Item{orderedItem(key, value, posted, dice)}})
			}
			return b.Set(ctx, key, []byte(value), client.SetOptions{})
		})
		cancel()
		if err != nil {
			s.lost.Store(int64(s.env.Log.Now()))
		} else {
			posted = append(posted, key)
		}
	}
}

// awaitAll waits until the board counts all items as done, except those that stay cancelled.
func (s *staff) awaitAll() {
	b := s.poster.Board(s.env.Board)
	for rest(s.hard, time.Second/2) {
		var cancelled uint64
		if s.work.Steered {
			s.liftRules()
			queue, _, _ := b.Queue(s.hard, items+dropped, client.ReadOptions{})
			cancelled = queue.GetCounts().GetCancelled()
		}
		got, _, err := b.Describe(s.hard, client.ReadOptions{})
		if lost := time.Duration(s.lost.Load()); err != nil || lost > 0 && s.env.Log.Now() < lost+straggler {
			continue
		}
		var left uint64
		for _, n := range got.Counts {
			if n.Pattern == items || n.Pattern == paidItems {
				left += n.Entries - n.Done
			}
		}
		if left == cancelled+uint64(s.work.Backlog) {
			return
		}
	}
}

// retryParked gives items back that were tried out or cancelled, until ctx ends.
func (s *staff) retryParked(ctx context.Context, web *httpCaller) {
	defer web.close()
	b, dice := s.poster.Board(s.env.Board), s.env.dice(-2)
	parked := &wirepb.LeasesQuery{Pattern: "claims/**", States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_PARKED}}
	for rest(ctx, time.Second/2) {
		got, _, err := b.Leases(ctx, parked, client.ReadOptions{})
		if err != nil {
			continue
		}
		for _, row := range got.Leases {
			if row.Lease.Cancelled || !strings.HasPrefix(row.Lease.Key, "claims/i-") {
				s.retry(ctx, row.Lease, dice)
				continue
			}
			op := history.Op{Client: "unparker", Kind: history.Retry, Key: row.Lease.Key}
			callCtx, cancel := context.WithTimeout(ctx, shortly(dice))
			_, _ = s.env.call(callCtx, op, func(ctx context.Context) (*boardpb.Result, error) {
				if web != nil {
					return web.call(ctx, post("/items/retry", members{"key": op.Key, "status": "parked"})).result()
				}
				return b.Do(ctx, retryOf(op.Key, boardpb.ItemStatus_ITEM_STATUS_PARKED))
			})
			cancel()
		}
	}
}

// employ runs one worker and, where it crashes, its successor. Its lane is nil in the main queue.
func (s *staff) employ(ctx context.Context, i int, name string, l *lane) {
	for life := 1; ctx.Err() == nil; life++ {
		web, err := s.env.dialHTTP(name, i%len(s.env.Cluster.Nodes()))
		if err != nil {
			return
		}
		c, err := s.env.Cluster.Dial(name, i%len(s.env.Cluster.Nodes()))
		if err != nil {
			return
		}
		p := &process{staff: s, name: fmt.Sprintf("%s/%d", name, life), as: name, c: c, web: web, dice: s.env.dice(100*life + i)}
		p.crashes, p.pauses, p.fails = i == 0, i == 1, i == 2
		if p.lane = l; l != nil {
			p.crashes = l.crashes && name == l.name+"-1"
			if i%2 == 1 { // only claims over gRPC wait, and every lane needs some
				p.web = nil
			}
		}
		p.next = early
		if life == 1 {
			p.next = 0
		}
		p.fate()
		lay := func() {}
		if s.equip != nil {
			p.between, lay = s.equip(p)
		}
		p.run(ctx)
		lay()
		web.close()
		c.Close()
		if !p.crashed {
			return
		}
		rest(ctx, replacedIn)
	}
}
