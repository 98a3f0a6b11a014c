package typed_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func TestPostAndWaitGivesTheResultOrTheKeyAndTheReason(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	var worker sync.WaitGroup
	defer worker.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	impatient, giveUp := context.WithCancel(ctx)
	defer giveUp()
	worker.Go(func() {
		_ = typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims/*"}, func(_ context.Context, job *typed.Job[int]) (int, error) {
			if job.Input < 0 {
				return 0, client.Permanent(errors.New("it is negative"))
			}
			return 2 * job.Input, nil
		})
	})
	doubled, err := typed.PostAndWait[int](ctx, board, "claims", 21)
	if err != nil || doubled.Value != 42 {
		t.Fatalf("got %v and %v", doubled, err)
	}
	if _, err := typed.WaitForResult[string](ctx, board, doubled.Key); err == nil {
		t.Error("a number fits a string")
	}
	parked, err := typed.PostAndWait[int](ctx, board, "claims", -1)
	wantError(t, err, client.ErrWrongState)
	if parked.Key == "" || !strings.Contains(err.Error(), "it is negative") {
		t.Errorf("got %v and %v", parked, err)
	}
	giveUp()
	_, err = typed.WaitForResult[int](impatient, board, doubled.Key)
	wantError(t, err, context.Canceled)
	_, err = typed.WaitForResult[int](ctx, board, "claims/none")
	wantError(t, err, client.ErrNotFound)
}
