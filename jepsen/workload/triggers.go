package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// triggers is the workload W15: scouts write findings, a trigger posts an item for each, and verifiers complete those items.
// An operator adds and removes further triggers meanwhile, whose items nobody claims.
type triggers struct {
	Scouts, Verifiers int
	// Backlog is how many findings are written before any trigger exists. Their items should be too many for one log entry.
	Backlog int
}

const (
	findings      = "findings/*"
	verifications = "claims/verify-*"
	backlogPerTxn = 50
	operatorPause = 3 * time.Second // at most, between two changes of the triggers
)

// Name implements Workload.
func (triggers) Name() string { return "triggers" }

// Watched implements Workload.
func (triggers) Watched() bool { return true }

// Settings of the board that W15 needs.
func (triggers) Settings() *boardpb.BoardSettings {
	return &boardpb.BoardSettings{MaxBoardBytes: 256 << 20, Namespaces: []*boardpb.Namespace{
		{Pattern: "findings/list-*", Mode: boardpb.Mode_MODE_APPEND, Purpose: "findings that anybody adds to"},
		{Pattern: "findings/first-*", Mode: boardpb.Mode_MODE_SHARED, Purpose: "findings that only the first scout gets to write"},
		{Pattern: "findings-old/*", Mode: boardpb.Mode_MODE_APPEND, Purpose: "look-alikes that no trigger matches"},
		{Pattern: items, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, Purpose: "items that verifiers complete"},
		{Pattern: "audits/*", Mode: boardpb.Mode_MODE_LEASED, Purpose: "items that nobody claims"},
		{Pattern: "results/*/**", Mode: boardpb.Mode_MODE_OWNED, Purpose: "the verifiers' results"},
	}}
}

// Run implements Workload.
func (t triggers) Run(ctx context.Context, e Env) error {
	c, err := e.Cluster.Dial("planner", 0)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	operator := &triggerOperator{env: e, b: c.Board(e.Board), dice: e.dice(-1)}
	(&scout{env: e, name: history.Setup, b: operator.b}).writeBacklog(ctx, t.Backlog)
	if err := operator.add(ctx, &boardpb.TriggerAdd{Name: "verify", On: findings, Post: verifications}); err != nil {
		return err
	}
	var group sync.WaitGroup
	var operatorErr, verifierErr error
	scouting, scoutsDone := context.WithCancel(ctx)
	group.Go(func() { operatorErr = operator.run(scouting, ctx) })
	group.Go(func() {
		verifierErr = e.clients(ctx, "verifier", t.Verifiers, func(_ context.Context, _ int, name string, b *client.Board) {
			verify(scouting, b, name, client.WorkOptions{Abort: ctx.Done()})
			verify(ctx, b, name, client.WorkOptions{Abort: ctx.Done(), UntilEmpty: true})
		})
	})
	err = e.clients(ctx, "scout", t.Scouts, func(load context.Context, i int, name string, b *client.Board) {
		// The scouts write at half the run's rate, and the verifiers' calls add the rest.
		(&scout{env: e, name: name, b: b, dice: e.dice(i)}).run(load, ctx, 2*e.pace(t.Scouts))
	})
	scoutsDone()
	group.Wait()
	return errors.Join(err, operatorErr, verifierErr)
}

// verify completes items with their own input as the result.
// It cites nothing itself, because the board must add the cause to each result.
func verify(ctx context.Context, b *client.Board, name string, opts client.WorkOptions) {
	opts.Pattern, opts.Duration, opts.Concurrency = verifications, 5*time.Second, 2
	echo := func(_ context.Context, item *client.Lease) (client.Done, error) {
		return client.Done{Result: item.Value(), ResultsKey: "results/" + name + "/" + item.Key()}, nil
	}
	for b.Work(ctx, opts, echo) != nil && rest(ctx, time.Second) {
		continue // Work may have started without a leader; rule P4 reports any item that stays undone
	}
}

// triggerOperator changes the triggers while the scouts write.
type triggerOperator struct {
	env  Env
	b    *client.Board
	dice *rand.Rand
}

// run adds some triggers, and then adds and removes one more until load ends. It makes each change at least once, even
// if load ends first. It gives up when hard ends.
func (o *triggerOperator) run(load, hard context.Context) error {
	pause := func() bool { return rest(load, time.Duration(1+o.dice.Int64N(int64(operatorPause)))) }
	for _, add := range []*boardpb.TriggerAdd{
		{Name: "widened", On: "findings/list-0", Post: "audits/widened-"},
		{Name: "late", On: findings, Post: "audits/late-", Existing: true},
		// The same trigger is widened to existing writes. By now it has fired for some of them, and must not do so again.
		{Name: "widened", On: "findings/list-0", Post: "audits/widened-", Existing: true},
	} {
		pause()
		if err := o.add(hard, add); err != nil {
			return err
		}
	}
	for more := true; more; more = pause() {
		if err := o.add(hard, &boardpb.TriggerAdd{Name: "brief", On: findings, Post: "audits/brief-"}); err != nil {
			return err
		}
		pause()
		err := o.insist(hard, history.RemoveTrigger, "brief", func(ctx context.Context) (*boardpb.Result, error) { return o.b.RemoveTrigger(ctx, "brief") })
		if err != nil && !errors.Is(err, client.ErrNotFound) { // an earlier try may have removed it
			return err
		}
	}
	return nil
}

func (o *triggerOperator) add(ctx context.Context, add *boardpb.TriggerAdd) error {
	return o.insist(ctx, history.AddTrigger, add.Name, func(ctx context.Context) (*boardpb.Result, error) { return o.b.AddTrigger(ctx, add) })
}

// insist repeats a call until it succeeds, the board answers "not found", or hard ends.
func (o *triggerOperator) insist(hard context.Context, kind history.Kind, name string, do func(context.Context) (*boardpb.Result, error)) error {
	for {
		ctx, cancel := context.WithTimeout(hard, callPatience)
		_, err := o.env.call(ctx, history.Op{Client: "planner", Kind: kind, Key: name}, do)
		cancel()
		if err == nil {
			return nil
		}
		if errors.Is(err, client.ErrNotFound) || !rest(hard, time.Second/4) {
			return fmt.Errorf("%s %s: %w", kind, name, err)
		}
	}
}
