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
)

// steps is the workload W16: workers run jobs of several steps, and most attempts end early, so that others resume them.
// A planner retries the items that have ended, so each key lives through many sets of steps.
type steps struct{ Workers, Items int }

const stepsRetryEvery = 500 * time.Millisecond

// Workers abandon only these items, and leave their leases to expire. Every election postpones the expiries. If workers
// could abandon any item, all items would soon be held, and the faults would hit an idle queue.
const (
	silentItemPrefix = "claims/silent-"
	silentItems      = 12
)

// Name implements Workload.
func (steps) Name() string { return "steps" }

// Watched implements Workload. Steps leave no events.
func (steps) Watched() bool { return false }

// Settings of the board that W16 needs.
func (steps) Settings() *boardpb.BoardSettings {
	return &boardpb.BoardSettings{MaxBoardBytes: 256 << 20, Namespaces: []*boardpb.Namespace{
		{Pattern: items, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, Purpose: "items whose jobs have steps"},
	}}
}

// stepsRun is what the planner and the workers share.
type stepsRun struct {
	env       Env
	planner   *client.Board
	holders   sync.Map     // the last attemptHolder of each key
	takeovers atomic.Int64 // attempts that have run to their end after an earlier lease expired
}

// Run implements Workload.
func (s steps) Run(ctx context.Context, e Env) error {
	c, err := e.Cluster.Dial("planner", 0)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	run := &stepsRun{env: e, planner: c.Board(e.Board)}
	if err := run.post(ctx, s.Items); err != nil {
		return err
	}
	var group sync.WaitGroup
	defer group.Wait()
	working, workersDone := context.WithCancel(ctx)
	defer workersDone()
	group.Go(func() {
		run.retryEnded(working, ctx, boardpb.ItemStatus_ITEM_STATUS_DONE, boardpb.ItemStatus_ITEM_STATUS_CANCELLED)
	})
	return e.claimants(ctx, s.Workers, func(load context.Context, c *claimant) {
		w := &stepWorker{claimant: c, run: run}
		// No lease expires in the grace period after an election. So a short run goes on after its load, until enough attempts
		// have taken over from an expired lease.
		for ctx.Err() == nil && (load.Err() == nil || run.takeovers.Load() < int64(s.Workers)) {
			w.attempt(ctx)
			w.pause(ctx)
		}
	})
}

func (r *stepsRun) post(ctx context.Context, count int) error {
	post := &boardpb.Enqueue{}
	for i := range count {
		prefix := "claims/"
		if i < silentItems {
			prefix = silentItemPrefix
		}
		post.Items = append(post.Items, &boardpb.Item{Key: fmt.Sprint(prefix, i), Value: []byte("1")})
	}
	return r.steerUntilDone(ctx, history.Post, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}})
}

func (r *stepsRun) steerUntilDone(ctx context.Context, kind history.Kind, cmd *boardpb.Command) error {
	for {
		err := r.steer(ctx, kind, cmd)
		if err == nil || !rest(ctx, time.Second) {
			return err
		}
	}
}

// retryEnded retries the items with these statuses until working ends, and forgets their steps every other time.
// A call in flight goes on until hard ends.
func (r *stepsRun) retryEnded(working, hard context.Context, ended ...boardpb.ItemStatus) {
	for forget := false; rest(working, stepsRetryEvery); forget = !forget {
		retry := &boardpb.RetryItems{Items: &boardpb.Selection{Pattern: items, Statuses: ended}, ForgetSteps: forget}
		_ = r.steer(hard, history.Retry, &boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: retry}}) // the history has the outcome
	}
}

func (r *stepsRun) steer(ctx context.Context, kind history.Kind, cmd *boardpb.Command) error {
	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	_, err := r.env.call(ctx, history.Op{Client: "planner", Kind: kind}, func(ctx context.Context) (*boardpb.Result, error) {
		return r.planner.Do(ctx, cmd)
	})
	return err
}
