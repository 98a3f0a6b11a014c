package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// Steering is what an operator does to a queue: cancelling, retrying and editing items, and setting rules such as a
// pause or a rate. This file adds it to the workload "work". The scripts that do it are in lanes.go and budget.go.
//
// A run has two contexts: load ends when no new work is to be made, and hard ends when the run has to return.

const (
	waitOneIn     = 3  // one in so many claims over gRPC may wait on the board
	raceOneIn     = 12 // one in so many completions races with a cancel
	postponeOneIn = 12 // one in so many items is released with a delay
	claimWait     = time.Second
	laneStep      = 600 * time.Millisecond // the longest time that a part of a job takes in a lane, in place of Work.Step
	moment        = 300 * time.Millisecond // the length of a short delay or time limit

	// dropped is the key suffix of the items that stay cancelled. All others are retried.
	dropped = "-dropped"
)

// lane is a part of the queue with workers of its own, and a script that steers it. The script goes
// on after the load has ended until it has seen its cases once, so that short runs meet them too.
type lane struct {
	name      string // its keys begin with claims/NAME-
	workers   int
	crashes   bool // its first worker crashes, and that worker's lease counts as running until it expires
	paid      bool // its keys are paidItems instead, and its jobs report what they cost
	timeLimit time.Duration
	script    func(*script)
}

func (l *lane) pattern() string {
	if l.paid {
		return paidItems
	}
	return "claims/" + l.name + "-*"
}

func lanes() []*lane {
	return []*lane{
		{name: "limited", workers: 4, crashes: true, script: (*script).limit},
		{name: "rated", workers: 2, script: (*script).rate},
		{name: "assigned", workers: 2, timeLimit: time.Second, script: (*script).assign},
		{name: "crawl", workers: 2, script: (*script).crawl},
		{name: "drill", script: (*script).drill},
		{name: "paid", workers: 3, crashes: true, paid: true, script: (*script).pay},
	}
}

// steer runs the lanes. It returns when their scripts have ended, and leaves their workers at work.
func (s *staff) steer(working context.Context, workers *sync.WaitGroup) {
	var scripts sync.WaitGroup
	defer scripts.Wait()
	for n, l := range lanes() {
		for i := range l.workers {
			number := most + 10*n + i // the numbers below most belong to the ordinary workers
			workers.Go(func() { s.employ(working, number, fmt.Sprintf("%s-%d", l.name, i+1), l) })
		}
		scripts.Go(func() {
			name := l.name + "-steerer"
			c, err := s.env.Cluster.Dial(name, n%len(s.env.Cluster.Nodes()))
			if err != nil {
				return
			}
			defer func() { _ = c.Close() }()
			p := &process{staff: s, name: name, as: name, c: c, dice: s.env.dice(-4 - n), lane: l, scripted: true}
			l.script(&script{process: p})
			closeLoop(s.hard, p.loop)
		})
	}
}

// send records one try of a command that needs no loop.
func (s *staff) send(ctx context.Context, c *client.Client, op history.Op, cmd *boardpb.Command, patience time.Duration) (*boardpb.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return s.env.call(ctx, op, func(ctx context.Context) (*boardpb.Result, error) {
		return c.Board(s.env.Board).Do(ctx, proto.CloneOf(cmd))
	})
}

func cancelOf(items *boardpb.Selection, dependents bool) *boardpb.Command {
	op := &boardpb.CancelItems{Items: items, Reason: "the dice said so", Dependents: dependents}
	return &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: op}}
}

func retryOf(key string, status boardpb.ItemStatus) *boardpb.Command {
	op := &boardpb.RetryItems{Items: &boardpb.Selection{Keys: []string{key}, Statuses: []boardpb.ItemStatus{status}}, Note: "once more"}
	return &boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: op}}
}

func queueSetOf(op *boardpb.QueueSet) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: op}}
}

// race has the item cancelled at about the time at which the worker completes it.
func (p *process) race(work context.Context, lease heldLease, pattern string) (next heldLease) {
	const spread = 10 * time.Millisecond
	op := history.Op{Client: p.name + "/canceller", Kind: history.Cancel, Key: lease.Key()}
	cmd := cancelOf(&boardpb.Selection{Pattern: lease.Key()}, p.dice.IntN(2) == 0)
	patience := shortly(p.dice)
	lag := time.Duration(p.dice.Int64N(int64(2 * spread)))
	var canceller sync.WaitGroup
	defer canceller.Wait()
	canceller.Go(func() {
		rest(work, lag)
		_, _ = p.send(work, p.poster, op, cmd, patience)
	})
	rest(work, spread)
	return p.complete(work, lease, pattern)
}

// postpone releases an item for a short while, and tells whether the board acknowledged that.
func (p *process) postpone(ctx context.Context, lease heldLease) bool {
	op := history.Op{Client: p.name, Loop: lease.loopID(), Kind: history.Release, Key: lease.Key(), Args: history.Args{Generation: lease.Generation()}}
	_, err := p.env.call(ctx, op, func(ctx context.Context) (*boardpb.Result, error) {
		ctx, cancel := context.WithTimeout(ctx, shortly(p.dice))
		defer cancel()
		return lease.Postpone(ctx, moment)
	})
	return err == nil
}

// retry puts a parked or cancelled item back into the queue, unless it is to stay cancelled.
func (s *staff) retry(ctx context.Context, l *boardpb.Lease, dice *rand.Rand) {
	if !strings.HasSuffix(l.Key, dropped) {
		op := history.Op{Client: "unparker", Kind: history.Retry, Key: l.Key}
		_, _ = s.send(ctx, s.poster, op, retryOf(l.Key, l.Status()), shortly(dice))
	}
}

// liftRules removes the pauses and rates, finishes the open queues and raises the budgets, so that the last items can run.
// The caller repeats it, because a command whose answer was lost may still arrive and set a rule again.
func (s *staff) liftRules() {
	got, _, _ := s.poster.Board(s.env.Board).Rules(s.hard, "", client.ReadOptions{})
	for _, row := range got.GetRules() {
		if rule := row.Rule; rule.Paused || rule.Open || rule.Rate != nil {
			lift := &boardpb.QueueSet{Pattern: rule.Pattern, Paused: new(false), Open: new(false), Rate: &boardpb.Rate{}}
			_, _ = s.send(s.hard, s.poster, history.Op{Client: "poster", Kind: history.QueueSet, Key: rule.Pattern}, queueSetOf(lift), callPatience)
		} else if len(rule.Budgets) > 0 {
			_, _ = s.send(s.hard, s.poster, history.Op{Client: "poster", Kind: history.QueueSet, Key: rule.Pattern}, queueSetOf(budgetOf(1e9)), callPatience)
		}
	}
}

// script steers one lane, one call at a time.
type script struct {
	*process
	posted []string
}

// goesOn tells whether the script should play another round. It does while the load lasts. A round that is owed,
// because its case has not been met yet, is played after that too, until the run has to return.
func (s *script) goesOn(owed bool) bool { return s.hard.Err() == nil && (owed || s.load.Err() == nil) }

// insist repeats a command until the board has decided it, and returns the answer or the refusal.
// It returns nil if the run ends first.
func (s *script) insist(kind history.Kind, key string, cmd *boardpb.Command) *boardpb.Result {
	for s.hard.Err() == nil {
		res, err := s.send(s.hard, s.c, history.Op{Client: s.name, Kind: kind, Key: key}, cmd, shortly(s.dice))
		if err == nil {
			return res
		}
		if refused := clientRefusal(err); refused != nil && !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrLimitRequests) {
			return refused
		}
		if kind == history.Retry { // it may still arrive and add work, so the run must not end too soon
			s.lost.Store(int64(s.env.Log.Now()))
		}
		s.pauseBriefly(s.hard)
	}
	return nil
}

func (s *script) setQueue(op *boardpb.QueueSet) *boardpb.Result {
	return s.insist(history.QueueSet, op.Pattern, queueSetOf(op))
}

// post posts an item and returns its key. An item without a key gets the next number in the lane.
func (s *script) post(item *boardpb.Item) string {
	if item.Key == "" {
		item.Key = fmt.Sprintf("claims/%s-%d", s.lane.name, len(s.posted))
	}
	item.Value = []byte("0")
	s.posted = append(s.posted, item.Key)
	s.insist(history.Post, item.Key, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}}}})
	return item.Key
}

func (s *script) cancel(key string, dependents bool) *boardpb.Result {
	return s.insist(history.Cancel, key, cancelOf(&boardpb.Selection{Pattern: key}, dependents))
}

// claim asks for a key by its name. If the outcome is unknown it closes the loop (the script's session), so that
// no grant or wait is left over for the next claim of that key.
func (s *script) claim(key string, opts client.ClaimOptions) (lease heldLease, res *boardpb.Result) {
	if !s.openLoop(s.hard) {
		return nil, nil
	}
	opts.Duration, opts.Timeout = s.work.Lease, opts.Wait+callPatience
	op := history.Op{Client: s.name, Loop: s.loop.ID(), Kind: history.Claim, Key: key, Args: history.Args{Wait: opts.Wait}}
	res, err := s.env.call(s.hard, op, func(ctx context.Context) (res *boardpb.Result, err error) {
		lease, res, err = heldOverGRPC(s.loop.Claim(ctx, key, opts))
		return res, err
	})
	if err != nil {
		closeLoop(s.hard, s.loop)
		s.loop = nil
	}
	return lease, res
}

// finish works on an item until it is done. Whenever a claim does not get the item, it calls the function meanwhile, unless that
// is nil.
func (s *script) finish(key string, meanwhile func()) {
	for s.hard.Err() == nil {
		lease, res := s.claim(key, client.ClaimOptions{Wait: claimWait})
		switch {
		case lease != nil:
			s.workOn(s.hard, s.hard, lease)
		case res.GetOutcome() == boardpb.Outcome_OUTCOME_DONE:
			return
		default:
			s.pauseBriefly(s.hard)
			if meanwhile != nil {
				meanwhile()
			}
		}
	}
}

// counts returns how many items of a pattern have each status, or nil if no node answers.
func (s *script) counts(pattern string) *boardpb.NamespaceCounts {
	ctx, cancel := context.WithTimeout(s.hard, callPatience)
	defer cancel()
	got, _, _ := s.c.Board(s.env.Board).Queue(ctx, pattern, client.ReadOptions{})
	return got.GetCounts()
}
