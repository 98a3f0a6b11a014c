package workload

import (
	"context"
	"fmt"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// workSync is the workload "work-sync": workers with several slots do everything through the route sync, and lose, repeat
// and delay their requests. A planner posts items, retries those that workers have cancelled, and reads what the jobs have cost.
type workSync struct{ Workers int }

// Name implements Workload.
func (workSync) Name() string { return history.SyncWorkload }

// Watched implements Workload. Only the feed shows the grant to a waiting claim.
func (workSync) Watched() bool { return true }

// Settings implements Workload.
func (workSync) Settings() *boardpb.BoardSettings { return steps{}.Settings() }

// Run implements Workload: items are posted until the load ends, and Run returns when all are done, or ctx ends.
func (w workSync) Run(ctx context.Context, e Env) error {
	e, err := e.withHTTP()
	if err != nil {
		return err
	}
	c, err := e.Cluster.Dial("poster", 0)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	load, endLoad := e.loading(ctx)
	defer endLoad()
	s := &staff{work: Work{}.fitted(e.Rate), env: e, load: load, hard: ctx, poster: c}
	planner := &stepsRun{env: e, planner: c.Board(e.Board)}
	// The budget is never spent. Its sum shows which counts the board has stored.
	budget := &boardpb.QueueSet{Pattern: items, Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: new(1e12)}}}
	if err := planner.steerUntilDone(ctx, history.QueueSet, &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: budget}}); err != nil {
		return fmt.Errorf("set the budget: %w", err)
	}

	var group sync.WaitGroup
	defer group.Wait()
	working, dismiss := context.WithCancel(ctx)
	defer dismiss() // before the wait
	for i := range w.Workers {
		worker, err := newSyncWorker(e, i, planner.planner)
		if err != nil {
			return err
		}
		group.Go(func() { worker.run(working, load) })
	}
	group.Go(func() { planner.retryEnded(working, ctx, boardpb.ItemStatus_ITEM_STATUS_CANCELLED) })
	group.Go(func() {
		for rest(working, time.Second/2) {
			s.readBudget("accountant", c, items)
		}
	})
	s.post(nil)
	s.awaitAll()
	return nil
}
