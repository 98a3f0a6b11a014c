package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAnOutageThatOutlastsALeaseUsesNoAttempt(t *testing.T) {
	t.Parallel()
	again := []string{"jobs/a 1 done", "jobs/a 1 given back"}
	for name, c := range map[string]struct {
		outage, runsOn time.Duration // runsOn counts from the end of the job's context
		err            error
		attempts       []string
	}{
		"the job stops":                    {40 * time.Second, 0, context.Canceled, again},
		"the job stops in a long outage":   {5 * time.Minute, 0, context.Canceled, again},
		"the job stops late":               {40 * time.Second, 3 * time.Minute, errors.New("the call was cancelled"), again},
		"the job finishes in the outage":   {40 * time.Second, time.Second, nil, []string{"jobs/a 1 done"}},
		"the job finishes long afterwards": {40 * time.Second, 3 * time.Minute, nil, []string{"jobs/a 1 done"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
				opts := client.WorkOptions{UntilEmpty: true, MaxAttempts: 1, Duration: 30 * time.Second}
				b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
					if l.Generation() > 1 {
						return client.Done{}, nil
					}
					downFor(c.outage)(b)
					if c.err == nil {
						time.Sleep(opts.Duration) // it must not see the end of its context
					} else {
						<-ctx.Done()
					}
					time.Sleep(c.runsOn)
					return client.Done{}, c.err
				}, c.attempts...), nil)
			})
		})
	}
}

func TestALeaseInDoubtLivesOnIfTheClusterWasDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		lease, res, err := b.loop().Claim(t.Context(), "jobs/a", client.ClaimOptions{Duration: 15 * time.Second, TimeLimit: time.Minute})
		ok(t, "claim", res, err)
		defer lease.KeepInDoubt()()
		downFor(2 * time.Minute)(b)
		time.Sleep(2*time.Minute - time.Second)
		if isLost(lease) || time.Until(lease.Deadline()) > 0 {
			t.Fatalf("in the outage, it has ended with %v and has the deadline %v", lease.Ended(), lease.Deadline())
		}
		time.Sleep(30 * time.Second)
		if isLost(lease) || time.Until(lease.Deadline()) <= 0 {
			t.Fatalf("after the outage, it has ended with %v and has the deadline %v", lease.Ended(), lease.Deadline())
		}
		time.Sleep(30 * time.Second) // only the time in doubt was free
		if e := lease.Ended(); e.Cause != boardpb.EndedBy_ENDED_BY_TIME_LIMIT || !e.OwnClock {
			t.Errorf("it has ended with %v", e)
		}
	})
}

func TestALeaseInDoubtIsNeverConfirmedOnceItHasASuccessor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		loop := b.loopOf("w2")
		lease := claim(t, t.Context(), loop, "jobs/a", 15*time.Second)
		defer lease.KeepInDoubt()()
		b.cluster.Net.Hold("w2")
		time.Sleep(time.Minute)
		claim(t, t.Context(), b.loop(), "jobs/a", time.Hour)
		// Another process of the loop takes the news of the lease's end, so the keepalives do not bring it.
		acknowledge := &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: &boardpb.LoopKeepalive{Acknowledge: true}}}
		other, err := client.Dial(client.Config{Endpoints: b.cluster.Addrs(), As: "w2", Dialer: b.cluster.Dial})
		b.wantError(err, nil)
		defer func() { _ = other.Close() }()
		_, err = other.Board("jobs").AttachLoop(loop.ID()).Do(t.Context(), acknowledge)
		b.wantError(err, nil)
		b.cluster.Net.Release("w2", 0, 0)
		time.Sleep(20 * time.Second)
		if e := lease.Ended(); !isLost(lease) || e.OwnClock || time.Until(lease.Deadline()) > -time.Minute {
			t.Errorf("it has ended with %v, and has the deadline %v", e, lease.Deadline())
		}
	})
}

func TestAJobThatRunsOnKeepsALeaseThatIsShorterThanItsLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		opts := client.WorkOptions{UntilEmpty: true, MaxAttempts: 1, Loop: client.LoopOptions{TTL: 10 * time.Minute}}
		b.wantError(b.work(opts, func(context.Context, *client.Lease) (client.Done, error) {
			downFor(40 * time.Second)(b)
			time.Sleep(4 * time.Minute)
			return client.Done{}, nil
		}, "jobs/a 1 done"), nil)
	})
}

func TestAJobThatAlwaysCausesAnOutageIsParked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		const back = "jobs/a 1 given back"
		_ = b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 1}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Generation() > 10 {
				return client.Done{}, nil
			}
			downFor(40 * time.Second)(b)
			<-ctx.Done()
			return client.Done{}, ctx.Err()
		}, back, back, back, "jobs/a 1 parked") // the worker ends as stuck
	})
}
