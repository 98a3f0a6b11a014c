package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
)

// stepsOf makes a job of named steps, and notes which of them run.
func stepsOf(ran *[]string, run func(l *client.Lease, name string) (string, error), names ...string) func(context.Context, *client.Lease) (client.Done, error) {
	return func(ctx context.Context, l *client.Lease) (client.Done, error) {
		for _, name := range names {
			if _, err := l.Step(ctx, name, func(context.Context) ([]byte, error) {
				*ran = append(*ran, name)
				result, err := run(l, name)
				return []byte(result), err
			}); err != nil {
				return client.Done{}, err
			}
		}
		return client.Done{}, nil
	}
}

func TestWhatBecomesOfAJobWhoseSecondStepMeetsTrouble(t *testing.T) {
	t.Parallel()
	large := func(n int) string { return fmt.Sprintf("%q", strings.Repeat("x", n)) }
	for name, c := range map[string]struct {
		result   string
		err      error
		trouble  func(*jobBoard)
		ran      string
		attempts []string
	}{
		"it fails":                  {err: errors.New("no"), ran: "a b b c", attempts: []string{"jobs/a 1 failed", "jobs/a 2 done"}},
		"it is no JSON":             {result: "{", ran: "a b", attempts: []string{"jobs/a 1 parked"}},
		"it is too large":           {result: large(600_000), ran: "a b", attempts: []string{"jobs/a 1 parked"}},
		"it is too large to send":   {result: large(5 << 20), ran: "a b", attempts: []string{"jobs/a 1 parked"}},
		"the board is full":         {result: large(400_000), ran: "a b", attempts: []string{"jobs/a 1 given back"}},
		"an outage outlasts a call": {trouble: downFor(30 * time.Second), ran: "a b c", attempts: []string{"jobs/a 1 done"}},
		"and the lease":             {trouble: downFor(3 * time.Minute), ran: "a b c", attempts: []string{"jobs/a 1 done", "jobs/a 1 given back"}},
		"the item is cancelled": {ran: "a b", attempts: []string{"jobs/a 1 cancelled"}, trouble: func(b *jobBoard) {
			_, err := b.Cancel(b.t.Context(), client.Selection{Pattern: "jobs/a"}, client.CancelOptions{})
			b.wantError(err, nil)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var ran []string
				b := newJobBoard(t, 1, jobSettings(0, 200_000), "jobs/a")
				_ = b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 3, Duration: time.Minute}, stepsOf(&ran, func(l *client.Lease, name string) (string, error) {
					if name != "b" || l.Generation() > 1 {
						return "", nil
					}
					if c.trouble != nil {
						c.trouble(b)
					}
					return c.result, c.err
				}, "a", "b", "c"), c.attempts...)
				if !slices.Equal(ran, strings.Fields(c.ran)) {
					t.Errorf("the steps %q ran, want %s", ran, c.ran)
				}
			})
		})
	}
}

func downFor(d time.Duration) func(*jobBoard) {
	return func(b *jobBoard) {
		b.cluster.Kill(0)
		time.AfterFunc(d, func() { b.cluster.Restart(0) })
	}
}

func TestANewStepCostsOneCommitAndAStoredOneNone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		applied := func() uint64 { return b.cluster.Running(0).Node().View().Applied() }
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			want := map[uint32]uint64{1: 20, 2: 0}[l.Attempt()]
			before := applied()
			for i := range 20 {
				got, err := l.Step(ctx, fmt.Sprint(i), func(context.Context) ([]byte, error) { return fmt.Append(nil, i), nil })
				if string(got) != fmt.Sprint(i) {
					t.Errorf("step %d: %s, %v", i, got, err)
				}
			}
			if got := applied() - before; got < want || got > want+2 { // a tick may fall between them
				t.Errorf("20 steps took %d log entries, want %d", got, want)
			}
			if l.Attempt() == 1 {
				return alwaysFails(ctx, l)
			}
			return client.Done{}, nil
		}, "jobs/a 1 failed", "jobs/a 2 done"), nil)
	})
}
