package lease_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/gateway/lease"
)

func TestTheCleanUpOfAClaimSparesTheNextClaimOfItsLoop(t *testing.T) {
	for delay := time.Duration(0); delay < 4*time.Millisecond; delay += time.Millisecond / 2 {
		hangUp := func() {}
		run(t, func(c *boardpb.Command) {
			if c.GetClaim() != nil {
				hangUp()
			}
		}, func(t *testing.T, f *fixture) {
			f.who.Agent = "a"
			f.write(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			hangUp = cancel
			go func() { _, _, _ = f.Claim(ctx, f.who, lease.Request{Key: "claims/a"}) }()
			<-ctx.Done()
			time.Sleep(delay)
			again := f.grant(t, lease.Request{Key: "claims/a"})
			time.Sleep(time.Second)
			if _, err := f.Heartbeat(t.Context(), f.who, again.Handle, nil); err != nil || again.Attempt != 1 {
				t.Errorf("a claim %v after the hang-up got attempt %d, and then: %v", delay, again.Attempt, err)
			}
		})
	}
}

func TestABatchThatCrossesAHangUpCostsNoAttempt(t *testing.T) {
	req := lease.Request{Next: "claims/*", WaitMs: 5000}
	post := func(t *testing.T, f *fixture) {
		op := &boardpb.Enqueue{}
		for n := range 3 {
			op.Items = append(op.Items, &boardpb.Item{Key: fmt.Sprint("claims/", n), Value: []byte("1")})
		}
		if _, err := f.board.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}}); err != nil {
			t.Error(err)
		}
	}
	for name, call := range map[string]func(context.Context, *testing.T, *fixture) (lease.Batch, error){
		"claim": func(ctx context.Context, t *testing.T, f *fixture) (lease.Batch, error) {
			post(t, f)
			return f.ClaimBatch(ctx, f.who, req, 2)
		},
		"wait": func(ctx context.Context, t *testing.T, f *fixture) (lease.Batch, error) {
			time.AfterFunc(time.Second, func() { post(t, f) })
			return f.ClaimBatch(ctx, f.who, req, 3)
		},
		"finish": func(ctx context.Context, t *testing.T, f *fixture) (lease.Batch, error) {
			post(t, f)
			done := lease.Ending{Handle: f.grant(t, lease.Request{Key: "claims/other"}).Handle, Complete: &boardpb.Complete{}}
			return f.FinishBatch(ctx, f.who, []lease.Ending{done}, req, 1)
		},
	} {
		var hangUp context.CancelFunc
		run(t, func(c *boardpb.Command) {
			if len(c.GetWorkBatch().GetSteps()) == 2 {
				hangUp()
			}
		}, func(t *testing.T, f *fixture) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			hangUp = cancel
			if got, err := call(ctx, t, f); !errors.Is(err, client.ErrUnknown) {
				t.Fatalf("%s outran the hang-up: %v, %v", name, got, err)
			}
			got, err := f.ClaimBatch(t.Context(), f.who, req, 3)
			if err != nil || len(got.Grants) != 3 || slices.ContainsFunc(got.Grants, func(g lease.Grant) bool { return g.Attempt != 1 }) {
				t.Errorf("after the hang-up of %s, the next batch got %v, %v", name, got, err)
			}
		})
	}
}
