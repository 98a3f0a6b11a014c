package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"raftboard/cmd/raftboard/bench"
)

// These are the settings of River's own benchmark, `river bench`. The cooldown is the least time between two fetches of jobs.
// River's default of 100 ms would allow only ten jobs a second for each worker.
const (
	riverCooldown     = 2 * time.Millisecond
	riverPollInterval = 20 * time.Millisecond
	riverInsertBatch  = 5000
)

// riverQueue is River, a library that keeps its jobs in Postgres.
type riverQueue struct {
	*postgresCluster
	connections int
	cooldown    time.Duration
	places      int // counts the databases that were opened for measurements, to give each its own name
}

// riverPlace is the fresh database, with River's tables, on which one measurement runs.
type riverPlace struct {
	queue    *riverQueue
	database string
	callers  int
	pool     *pgxpool.Pool
}

func (q *riverQueue) open(ctx context.Context, callers int) (place, error) {
	q.places++
	p := &riverPlace{queue: q, database: fmt.Sprint("p", q.places), callers: callers}
	if err := q.exec(ctx, "CREATE DATABASE "+p.database); err != nil {
		return nil, err
	}
	var err error
	size := max(q.connections, 4) // the default pool of pgx has at least 4 connections
	if p.pool, err = pgxpool.New(ctx, fmt.Sprintf("%s dbname=%s pool_min_conns=%d pool_max_conns=%[3]d", q.primary, p.database, size)); err != nil {
		return nil, err
	}
	migrator, err := rivermigrate.New(riverpgxv5.New(p.pool), &rivermigrate.Config{Logger: riverLog()})
	if err == nil {
		_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	}
	if err != nil {
		return nil, errors.Join(err, p.close(ctx))
	}
	return p, nil
}

// close drops the database, so that no vacuum of it runs while another system is measured.
func (p *riverPlace) close(ctx context.Context) error {
	p.pool.Close()
	return p.queue.exec(ctx, "DROP DATABASE "+p.database+" WITH (FORCE)")
}

// riverLog keeps River's warnings off stdout, where the report goes.
func riverLog() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// echoJob is a job whose result is its input.
type echoJob struct {
	Input string `json:"input"`
}

func (echoJob) Kind() string { return "echo" }

// Backlog inserts the jobs with COPY, and runs one client with a worker for each caller.
func (p *riverPlace) Backlog(items int) bench.Backlog {
	input := strings.Repeat("x", valueSize-len(`""`))
	jobs := slices.Repeat([]river.InsertManyParams{{Args: echoJob{input}}}, items)
	return bench.Backlog{Items: items,
		Post: func(ctx context.Context) error { return p.insert(ctx, jobs) },
		Work: func(ctx context.Context, finished func()) error { return p.runWorkers(ctx, items, finished) },
		Stored: func(ctx context.Context) (n int, err error) {
			err = p.pool.QueryRow(ctx, `SELECT count(*) FROM river_job
				WHERE state = 'completed' AND args->>'input' = $1 AND metadata->>'output' = $1`, input).Scan(&n)
			return n, errors.Join(err, p.queue.checkStandbys(ctx, len(p.queue.nodes)-1))
		}}
}

func (p *riverPlace) insert(ctx context.Context, jobs []river.InsertManyParams) error {
	c, err := river.NewClient(riverpgxv5.New(p.pool), &river.Config{Logger: riverLog()})
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(jobs, riverInsertBatch) {
		if _, err := c.InsertManyFast(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// runWorkers counts a job when River announces its completion, which it does after the commit.
func (p *riverPlace) runWorkers(ctx context.Context, items int, finished func()) (err error) {
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, job *river.Job[echoJob]) error {
		return river.RecordOutput(ctx, job.Args.Input)
	}))
	c, err := river.NewClient(riverpgxv5.New(p.pool), &river.Config{Logger: riverLog(), Workers: workers,
		FetchCooldown: p.queue.cooldown, FetchPollInterval: max(riverPollInterval, p.queue.cooldown),
		Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: p.callers}}})
	if err != nil {
		return err
	}
	// The channel has room for every item, because River drops the events that do not fit.
	events, unsubscribe := c.SubscribeConfig(&river.SubscribeConfig{ChanSize: items,
		Kinds: []river.EventKind{river.EventKindJobCompleted, river.EventKindJobFailed, river.EventKindJobCancelled}})
	defer unsubscribe()
	lasting := context.WithoutCancel(ctx)
	if err := c.Start(lasting); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(lasting, startWithin)
		defer cancel()
		err = errors.Join(err, c.Stop(ctx))
	}()
	for {
		select {
		case <-ctx.Done():
			return nil
		case e, open := <-events:
			if !open {
				return errors.New("the client of River stopped by itself")
			}
			if e.Kind != river.EventKindJobCompleted {
				return fmt.Errorf("job %d ended as %s: %v", e.Job.ID, e.Kind, e.Job.Errors)
			}
			finished()
		}
	}
}
