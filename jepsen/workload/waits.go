package workload

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// jobWaits is the workload W17: parents post children, wait for them, sleep, and read the same wait again in a later attempt.
// Children are completed, parked, cancelled and retried meanwhile, in a namespace that keeps fewer done items than one parent has.
type jobWaits struct {
	Workers int
	// Crowd is how many items are posted that nobody claims. Gathering them for a wait should be too much work for one log entry.
	Crowd int
}

const (
	childItems   = "children/*"
	crowdItems   = "crowd/*"
	crowdPerPost = 256
	// callsPerFamily is about how many calls a parent and its children take. The planner paces itself by it,
	// so that it does not outrun the workers.
	callsPerFamily = 20
	// waitsPatience outlasts an election's grace and a lease. After so long without a grant, no further one will come.
	waitsPatience = 20 * time.Second
)

// Name implements Workload.
func (jobWaits) Name() string { return "waits" }

// Watched implements Workload.
func (jobWaits) Watched() bool { return false }

// Settings of the board that W17 needs. The parents have a limit on attempts, because rule Q7 then counts
// their attempts, and so notices if a wait uses one up.
func (jobWaits) Settings() *boardpb.BoardSettings {
	return &boardpb.BoardSettings{MaxBoardBytes: 256 << 20, Namespaces: []*boardpb.Namespace{
		{Pattern: terms.Parents, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: 100, Purpose: "items whose jobs wait"},
		{Pattern: childItems, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, KeepDone: 1, Purpose: "items that parents post"},
		{Pattern: crowdItems, Mode: boardpb.Mode_MODE_LEASED, Purpose: "items that nobody claims"},
		{Pattern: "results/*/**", Mode: boardpb.Mode_MODE_OWNED, Purpose: "results under keys of their own"},
	}}
}

// waitsRun is what the planner and the workers share.
type waitsRun struct {
	holders   sync.Map     // the last attemptHolder of each parent
	retried   sync.Map     // the parents that have had a child retried after their wait
	open      atomic.Int64 // parents whose completion nobody has heard of, and one more until the planner has finished
	lastGrant atomic.Int64 // in Unix milliseconds
}

// Run implements Workload.
func (s jobWaits) Run(ctx context.Context, e Env) error {
	c, err := e.Cluster.Dial("planner", 0)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	planner, run := c.Board(e.Board), &waitsRun{}
	for from := 0; from < s.Crowd; from += crowdPerPost {
		e.postNumbered(ctx, planner, history.Setup, "crowd/", from, min(from+crowdPerPost, s.Crowd))
	}
	var group sync.WaitGroup
	defer group.Wait()
	planning, cancel := e.loading(ctx)
	defer cancel()
	run.open.Add(1)
	group.Go(func() {
		defer run.open.Add(-1)
		for n := 0; n < familyKinds || rest(planning, callsPerFamily*e.pace(1)/2); n++ {
			run.open.Add(1)
			e.postNumbered(ctx, planner, "planner", "parents/", n, n+1)
		}
	})
	return e.claimants(ctx, s.Workers, func(load context.Context, c *claimant) {
		w := &waitWorker{claimant: c, run: run}
		for load.Err() == nil {
			w.turn(ctx)
		}
		// Start the wait for further grants now, because the time under faults must not count against waitsPatience.
		run.lastGrant.Store(time.Now().UnixMilli())
		for ctx.Err() == nil && run.expectsGrants() {
			if !w.turn(ctx) {
				rest(ctx, time.Second/2)
			}
		}
	})
}

// expectsGrants tells whether the workers should go on after the load: a parent is unfinished, and grants still come.
func (r *waitsRun) expectsGrants() bool {
	return r.open.Load() > 0 && time.Since(time.UnixMilli(r.lastGrant.Load())) < waitsPatience
}

// postNumbered posts items whose input is their number, and repeats that until it is acknowledged or the run ends.
func (e Env) postNumbered(hard context.Context, b *client.Board, poster, prefix string, from, to int) {
	post := &boardpb.Enqueue{SkipExisting: true}
	for n := from; n < to; n++ {
		post.Items = append(post.Items, &boardpb.Item{Key: fmt.Sprint(prefix, n), Value: fmt.Append(nil, n)})
	}
	for {
		ctx, cancel := context.WithTimeout(hard, callPatience)
		_, err := e.call(ctx, history.Op{Client: poster, Kind: history.Post}, func(ctx context.Context) (*boardpb.Result, error) {
			return b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}})
		})
		cancel()
		if err == nil || !rest(hard, time.Second/4) {
			return
		}
	}
}
