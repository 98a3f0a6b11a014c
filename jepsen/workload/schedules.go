package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// schedules is the workload W18: schedules post an item every second or two, workers end the items, and retention removes them.
// So the key of a due time is soon free again, and only the schedule's own record keeps it from posting twice.
type schedules struct{ Workers int }

// Each of these schedules tests a special case. The items of all others are completed at once.
const (
	slowSchedule   = "slow"   // its items outlast the next due times
	parkedSchedule = "parked" // its items are parked
	pausedSchedule = "paused" // the operator pauses and resumes it
	cronSchedule   = "cron"   // it is due once a minute, so nobody waits for it
)

const (
	slowItemDelay = 2500 * time.Millisecond
	// schedulesPatience outlasts the minute for which a clock that was ahead may silence a schedule.
	schedulesPatience = 90 * time.Second
)

// Name implements Workload.
func (schedules) Name() string { return "schedules" }

// Watched implements Workload. Only the feed shows every post.
func (schedules) Watched() bool { return true }

// Settings of the board that W18 needs.
func (schedules) Settings() *boardpb.BoardSettings {
	return &boardpb.BoardSettings{MaxBoardBytes: 256 << 20, Namespaces: []*boardpb.Namespace{
		{Pattern: items, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, KeepDone: 3, Purpose: "items that schedules post"},
	}}
}

// schedulesRun is what the operator and the workers share.
type schedulesRun struct {
	operator *triggerOperator
	all      []*boardpb.TriggerAdd
	lastDue  sync.Map // by schedule: the due time of the item that was claimed last
}

// schedulesFor lists more schedules for a higher rate, because each posts at most once a second.
func schedulesFor(rate int) (all []*boardpb.TriggerAdd) {
	add := func(name string, s *boardpb.Schedule) {
		all = append(all, &boardpb.TriggerAdd{Name: name, Post: "claims/" + name + "-", Schedule: s})
	}
	for _, name := range []string{slowSchedule, parkedSchedule, pausedSchedule} {
		add(name, &boardpb.Schedule{EveryMs: 1000})
	}
	add(cronSchedule, &boardpb.Schedule{Cron: "* * * * *", Tz: "Asia/Kathmandu"})
	for i := range min(2+rate/8, 200) {
		add(fmt.Sprint("plain", i), &boardpb.Schedule{EveryMs: int64(1+i%2) * 1000})
	}
	return all
}

// Run implements Workload.
func (s schedules) Run(ctx context.Context, e Env) error {
	c, err := e.Cluster.Dial("planner", 0)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	run := &schedulesRun{operator: &triggerOperator{env: e, b: c.Board(e.Board), dice: e.dice(-1)}, all: schedulesFor(e.Rate)}
	var group sync.WaitGroup
	var operatorErr error
	working, finish := context.WithCancel(ctx)
	group.Go(func() {
		defer finish()
		operatorErr = run.operate(working)
	})
	err = e.claimants(ctx, s.Workers, func(_ context.Context, w *claimant) {
		for working.Err() == nil {
			run.attempt(ctx, w)
			w.pause(ctx)
		}
	})
	finish()
	group.Wait()
	return errors.Join(err, operatorErr)
}

// operate adds the schedules, and disturbs them until the load ends. It then waits until they all post again, and pauses them.
func (r *schedulesRun) operate(ctx context.Context) error {
	for _, add := range r.all {
		if err := r.operator.add(ctx, add); err != nil {
			return err
		}
	}
	if err := r.meddle(ctx); err != nil {
		return err
	}
	for since := time.Now(); time.Since(since) < schedulesPatience && !r.allPosted(since); {
		if !rest(ctx, time.Second/4) {
			return ctx.Err()
		}
	}
	for _, add := range r.all { // the final reads need a board that stands still
		if err := r.setPaused(ctx, add.Name, true); err != nil {
			return err
		}
	}
	return nil
}

// meddle pauses and resumes a schedule until the load ends. It also adds schedules again, which must change nothing.
func (r *schedulesRun) meddle(ctx context.Context) error {
	o := r.operator
	load, cancel := o.env.loading(ctx)
	defer cancel()
	// The rounds pause and resume in turn. A round that resumes runs even after the load has ended, so the schedule never stays paused.
	for pauses := true; load.Err() == nil || !pauses; pauses = !pauses {
		rest(load, time.Duration(1+o.dice.Int64N(int64(operatorPause))))
		switchErr := r.setPaused(ctx, pausedSchedule, pauses)
		addErr := o.add(ctx, r.all[o.dice.IntN(len(r.all))])
		if err := errors.Join(switchErr, addErr); err != nil {
			return err
		}
	}
	return nil
}

func (r *schedulesRun) setPaused(ctx context.Context, name string, paused bool) error {
	return r.operator.add(ctx, &boardpb.TriggerAdd{Name: name, Schedule: &boardpb.Schedule{Paused: new(paused)}})
}

// allPosted tells whether each schedule has had an item for a time between since and now.
func (r *schedulesRun) allPosted(since time.Time) bool {
	return !slices.ContainsFunc(r.all, func(add *boardpb.TriggerAdd) bool {
		last, _ := r.lastDue.Load(add.Name)
		due, _ := last.(time.Time)
		return add.Name != cronSchedule && (due.Before(since) || due.After(time.Now()))
	})
}

func (r *schedulesRun) attempt(ctx context.Context, w *claimant) {
	lease := w.claim(ctx, items)
	if lease == nil {
		return
	}
	defer lease.LetGo()
	var input terms.ScheduledInput
	_ = json.Unmarshal(lease.Value(), &input) // the checker's rule Y2 reports an input that cannot be read
	r.lastDue.Store(input.Trigger, input.Due)
	switch {
	case input.Trigger == parkedSchedule:
		w.send(ctx, history.Fail, lease.For(), func(ctx context.Context) (*boardpb.Result, error) { return lease.Park(ctx, "it is bad") })
	case input.Trigger == slowSchedule && lease.Attempts() == 1:
		w.send(ctx, history.Fail, lease.For(), func(ctx context.Context) (*boardpb.Result, error) {
			return lease.Fail(ctx, "it takes a while", slowItemDelay)
		})
	default:
		w.send(ctx, history.Complete, lease.For(), func(ctx context.Context) (*boardpb.Result, error) {
			return lease.Complete(ctx, []byte("true"), "")
		})
	}
}
