package boardtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Jobs runs the workers of a test until nothing more can happen. Its methods fail the test instead of returning an error, so call
// them on the test's goroutine.
type Jobs struct {
	// Tolerate, if set, says which failed attempts the test expects. The item's next attempt then begins without a pause.
	// Any other failed attempt fails the test at once.
	Tolerate func(client.Attempt) bool

	t       testing.TB
	board   *typed.Board
	workers []worker
}

type worker struct {
	opts typed.WorkOptions
	work func(context.Context, typed.WorkOptions) error
}

// NewJobs returns the jobs of a board, which has no worker yet.
func NewJobs(t testing.TB, board *typed.Board) *Jobs { return &Jobs{t: t, board: board} }

// AddWorker says which function runs the items of a pattern, with the arguments of [typed.Work]. Nothing runs until [Jobs.Run].
func AddWorker[In, Out any](jobs *Jobs, opts typed.WorkOptions, fn func(context.Context, *typed.Job[In]) (Out, error)) {
	jobs.t.Helper()
	if opts.UntilEmpty || opts.Abort != nil {
		jobs.t.Fatal("Run stops the worker itself: leave out UntilEmpty and Abort")
	}
	jobs.workers = append(jobs.workers, worker{opts, func(ctx context.Context, opts typed.WorkOptions) error {
		return typed.Work(ctx, jobs.board, opts, fn)
	}})
}

// Run runs the workers side by side until each of their items has ended, or waits for an answer, another item, the clock or a
// queue's rule. It returns the questions that jobs wait for.
func (j *Jobs) Run() (questions []*wirepb.AwaitedRow) {
	j.t.Helper()
	if len(j.workers) == 0 {
		j.t.Fatal("no worker would run the jobs: call boardtest.AddWorker first")
	}
	j.check(j.run())
	for query := (&wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ASKED}); ; {
		page, _, err := j.board.Client().Waits(j.t.Context(), query, client.ReadOptions{})
		j.check(err)
		questions = append(questions, page.GetItems()...)
		if query.After = page.GetNext(); query.After == "" {
			return questions
		}
	}
}

// Answer answers a question in the name of the person who was asked. Its job goes on at the next Run.
func (j *Jobs) Answer(question *wirepb.AwaitedRow, value any) {
	j.t.Helper()
	text, err := json.Marshal(value)
	j.check(err)
	_, err = j.board.Client().As(question.Assignee).Answer(j.t.Context(), question.InputRef, text)
	j.check(err)
}

// Wake ends the sleep, the timeout of the wait, or the delay of the items of a key or pattern. Their jobs go on at the next Run.
// The test fails if none of these items waits for the clock.
func (j *Jobs) Wake(pattern string) {
	j.t.Helper()
	rows, err := j.items(j.t.Context(), pattern, boardpb.LeaseState_LEASE_STATE_FREE)
	j.check(err)
	found := false
	for _, row := range rows {
		if row.FreeInMs > 0 {
			found = true
			j.check(j.endDelay(j.t.Context(), row.Lease.Key))
		}
	}
	if !found {
		j.t.Fatalf("no item of %s sleeps, has a timeout or is delayed: call Run first", pattern)
	}
}

func (j *Jobs) check(err error) {
	j.t.Helper()
	if err != nil {
		j.t.Fatal(err)
	}
}

func (j *Jobs) items(ctx context.Context, pattern string, states ...boardpb.LeaseState) (rows []*wirepb.LeaseRow, err error) {
	if strings.HasSuffix(pattern, "/") { // as a worker reads it
		pattern += "**"
	}
	for query := (&wirepb.LeasesQuery{Pattern: pattern, States: states, Limit: 1000}); ; {
		page, _, err := j.board.Client().Leases(ctx, query, client.ReadOptions{})
		rows = append(rows, page.GetLeases()...)
		if query.After = page.GetNext(); query.After == "" {
			return rows, err
		}
	}
}

// endDelay edits one key alone, since the edit of a pattern spares sleeps and timeouts.
func (j *Jobs) endDelay(ctx context.Context, key string) error {
	_, err := j.board.Client().Edit(ctx, client.Selection{Pattern: key}, client.Changes{Delay: new(time.Duration)})
	if errors.Is(err, client.ErrWrongState) { // the delay has run out by itself, and a worker has taken the item
		return nil
	}
	return err
}

// run returns the first failure, after all workers have stopped.
func (j *Jobs) run() error {
	ctx, stop := context.WithCancel(j.t.Context())
	defer stop()
	var first sync.Once
	var failure error
	fail := func(err error) {
		first.Do(func() { failure = err })
		stop()
	}
	var workers sync.WaitGroup
	for _, w := range j.workers {
		opts := w.opts
		if opts.DrainTimeout == 0 { // after a failure, another job may be waiting for the failed one
			opts.DrainTimeout = time.Second
		}
		opts.OnItem = func(a client.Attempt) {
			if w.opts.OnItem != nil {
				w.opts.OnItem(a)
			}
			if hasFailed(a) && (j.Tolerate == nil || !j.Tolerate(a)) {
				fail(fmt.Errorf("attempt %d at %s failed: %w", a.Number, a.Key, a.Err))
			}
		}
		workers.Go(func() {
			if err := w.work(ctx, opts); err != nil {
				fail(fmt.Errorf("the worker of %s: %w", opts.Pattern, err))
			}
		})
	}
	if err := j.watch(ctx); err != nil {
		fail(err)
	}
	stop()
	workers.Wait()
	return failure
}

func hasFailed(a client.Attempt) bool {
	return a.Outcome == client.AttemptFailed || a.Outcome == client.AttemptParked || errors.Is(a.Err, client.ErrTimeLimit)
}
