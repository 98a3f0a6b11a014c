package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/internal/concurrent"
)

func TestItemsGoBackAfterTheDrainTimeoutEvenIfAJobIgnoresIt(t *testing.T) {
	t.Parallel()
	for _, inBatches := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b, warnings := newJobBoard(t, 1, jobSettings(0, 0), "jobs/quick", "jobs/long", "jobs/deaf"), 0
			job := func(ctx context.Context, l *client.Lease) (client.Done, error) {
				switch l.Key() {
				case "jobs/quick":
					time.Sleep(25 * time.Second)
				case "jobs/long":
					_ = concurrent.Sleep(ctx, time.Minute)
				default:
					time.Sleep(time.Minute)
				}
				return client.Done{}, ctx.Err()
			}
			ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
			defer stop()
			opts := client.WorkOptions{Pattern: "jobs/*", Concurrency: 3, DrainTimeout: 10 * time.Second, OnError: counting(&warnings, "drain timeout")}
			ended := concurrent.Start(func() error {
				if !inBatches {
					return b.Work(ctx, opts, job)
				}
				return b.WorkBatch(ctx, opts, 1, func(ctx context.Context, leases []*client.Lease) ([]client.ItemResult, error) {
					_, err := job(ctx, leases[0])
					return []client.ItemResult{{Lease: leases[0], Err: err}}, nil
				})
			})
			time.Sleep(35 * time.Second)
			for key, free := range map[string]bool{"jobs/quick": false, "jobs/long": true, "jobs/deaf": true} {
				lease, res, err := b.loop().Claim(t.Context(), key, client.ClaimOptions{})
				if firstAttempt := lease != nil && lease.Attempt() == 1; firstAttempt != free {
					t.Errorf("the claim of %s got %v, %v", key, res, err)
				}
			}
			if err := ended(); err != nil || warnings != 1 {
				t.Errorf("the worker ended with %v after %d warnings", err, warnings)
			}
		})
	}
}
