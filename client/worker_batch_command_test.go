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
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

const (
	itemReady   = boardpb.ItemStatus_ITEM_STATUS_READY
	itemDone    = boardpb.ItemStatus_ITEM_STATUS_DONE
	itemDelayed = boardpb.ItemStatus_ITEM_STATUS_DELAYED
	itemParked  = boardpb.ItemStatus_ITEM_STATUS_PARKED
)

func jobKey(i int) string { return fmt.Sprintf("jobs/%03d", i) }

func jsonOfSize(n int) []byte { return []byte(`"` + strings.Repeat("x", n-2) + `"`) }

// postMany posts the items 0 to n-1 with values of a size.
func (b *jobBoard) postMany(n, size int) {
	b.t.Helper()
	items := make([]*boardpb.Item, n)
	for i := range items {
		items[i] = &boardpb.Item{Key: jobKey(i), Value: jsonOfSize(size)}
	}
	if _, err := b.PostAll(b.t.Context(), items, client.PostAllOptions{}); err != nil {
		b.t.Fatal(err)
	}
}

func (b *jobBoard) claimBatch(ctx context.Context, loop *client.Loop, n, want int) []*client.Lease {
	b.t.Helper()
	leases, _, err := loop.ClaimBatch(ctx, "jobs/*", n, client.ClaimOptions{})
	if err != nil || len(leases) != want {
		b.t.Fatalf("ClaimBatch gave %d items and %v, want %d", len(leases), err, want)
	}
	return leases
}

func allDone(leases []*client.Lease, result []byte) (results []client.ItemResult) {
	for _, l := range leases {
		results = append(results, client.ItemResult{Lease: l, Done: client.Done{Result: result}})
	}
	return results
}

func outcomesOf(attempts []client.Attempt) string {
	var words []string
	for _, a := range attempts {
		words = append(words, string(a.Outcome))
	}
	return strings.Join(words, ", ")
}

func boardWithHook(t *testing.T, hook func(text string) (verdict string)) *jobBoard {
	t.Helper()
	cluster := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) {
		c.Hooks.BeforeWrite = func(_ context.Context, e *transport.Exchange) (verdict string, _ error) {
			for _, text := range e.Texts {
				verdict += hook(text.Text)
			}
			return verdict, nil
		}
	}})
	return jobBoardOn(t, cluster, jobSettings(0, 0))
}

func noPassword(text string) string {
	if strings.Contains(text, "hunter2") {
		return "that is a password"
	}
	return ""
}

func TestARefusedResultLeavesTheRestOfItsBatchStanding(t *testing.T) {
	t.Parallel()
	for bad, want := range map[string]string{`{`: "failed", `"hunter2"`: "failed", string(jsonOfSize(600 << 10)): "parked", string(jsonOfSize(2 << 20)): "parked"} {
		synctest.Test(t, func(t *testing.T) {
			b := boardWithHook(t, noPassword)
			b.postMany(3, 8)
			loop := b.loop()
			results := allDone(b.claimBatch(t.Context(), loop, 3, 3), []byte(`1`))
			results[1].Done.Result = []byte(bad)
			attempts, err := loop.FinishBatch(t.Context(), results)
			if got := outcomesOf(attempts); err == nil || got != "done, "+want+", done" {
				t.Errorf("%.20s: got %s and %v", bad, got, err)
			}
		})
	}
}

func TestBatchCallsRefuseWhatCannotBeMeant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
		ctx, loop := t.Context(), b.loop()
		for _, n := range []int{0, client.MaxBatch + 1} {
			_, _, err := loop.ClaimBatch(ctx, "jobs/*", n, client.ClaimOptions{})
			b.wantError(err, client.ErrBadRequest)
			b.wantError(b.WorkBatch(ctx, client.WorkOptions{Pattern: "jobs/*"}, n, nil), client.ErrBadRequest)
		}
		_, _, err := loop.ClaimBatch(ctx, "other/*", 2, client.ClaimOptions{})
		b.wantError(err, client.ErrUndeclaredNamespace)
		own, others := claim(t, ctx, loop, "jobs/a", time.Hour), claim(t, ctx, b.loop(), "jobs/b", time.Hour)
		for _, second := range []*client.Lease{nil, own, others} {
			_, err := loop.FinishBatch(ctx, allDone([]*client.Lease{own, second}, nil))
			b.wantError(err, client.ErrBadRequest)
		}
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
	})
}

func TestClaimBatchWaitsForItsFirstItemOnly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		loop, opts := b.loop(), client.ClaimOptions{Wait: time.Minute}
		if leases, res, err := loop.ClaimBatch(t.Context(), "jobs/*", 8, opts); leases != nil || !errors.Is(err, client.ErrTimeout) {
			t.Errorf("an empty queue gave %v, %v", res, err)
		}
		began := time.Now()
		time.AfterFunc(time.Second, func() { b.postMany(3, 8) })
		if leases, _, err := loop.ClaimBatch(t.Context(), "jobs/*", 8, opts); len(leases) != 3 || time.Since(began) > 2*time.Second {
			t.Errorf("got %d items and %v after %v", len(leases), err, time.Since(began))
		}
	})
}

func TestClaimBatchKeepsRetriedItemsApartOnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(3, 8)
		loop := b.loop()
		for _, lease := range b.claimBatch(t.Context(), loop, 3, 3) {
			if _, err := lease.Fail(t.Context(), "out of memory", time.Second); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if leases, _, err := loop.ClaimBatch(t.Context(), "jobs/*", 3, client.ClaimOptions{RetriesAlone: true}); len(leases) != 1 {
			t.Errorf("got %d items and %v, want one item", len(leases), err)
		}
		b.claimBatch(t.Context(), loop, 3, 2)
	})
}

func TestTheGrantsOfAnUnansweredBatchAreGivenBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(3, 8)
		loop := b.loop()
		b.loseAnswersFor(3 * time.Second)
		_, _, err := loop.ClaimBatch(t.Context(), "jobs/*", 3, client.ClaimOptions{Duration: time.Hour, Timeout: time.Second})
		b.wantError(err, client.ErrUnknown)
		time.Sleep(10 * time.Second)
		for i := range 3 {
			b.wantItem(jobKey(i), itemReady, 1, 0)
		}
	})
}

func TestABatchUnderAnIdempotencyKeyTakesEffectOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(6, 8)
		id := b.loop().ID()
		claims, finishes := client.WithIdempotencyKey(t.Context(), "claim"), client.WithIdempotencyKey(t.Context(), "finish")
		b.claimBatch(claims, b.AttachLoop(id), 2, 2)
		loop := b.AttachLoop(id)
		leases := b.claimBatch(claims, loop, 2, 2)
		for range 2 {
			attempts, err := loop.FinishBatch(finishes, allDone(leases, []byte(`1`)))
			if got := outcomesOf(attempts); err != nil || got != "done, done" || leases[1].Key() != jobKey(1) {
				t.Errorf("got %s and %v for %s", got, err, leases[1].Key())
			}
		}
		b.wantItem(jobKey(2), itemReady, 0, 0)

		next := &boardpb.WorkStep{Op: &boardpb.WorkStep_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "jobs/*"}}}
		for try := range 2 {
			results := b.DoBatch(client.WithIdempotencyKey(t.Context(), "raw"), id, slices.Repeat([]*boardpb.WorkStep{next}, 7))
			if len(results) != 7 || results[3].Key != jobKey(5) || results[3].Replayed != (try == 1) || results[6].Outcome != boardpb.Outcome_OUTCOME_TIMEOUT {
				t.Errorf("try %d: DoBatch gave %v", try, results)
			}
		}
	})
}

func TestAReusedIdempotencyKeyFailsNoItemOfABatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(2, 8)
		ctx, loop := client.WithIdempotencyKey(t.Context(), "once"), b.loop()
		_, err := loop.FinishBatch(ctx, allDone(b.claimBatch(ctx, loop, 2, 2), nil))
		b.wantError(err, client.ErrRequestIDReused)
		b.wantItem(jobKey(0), boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
	})
}

// lateError holds up whoever asks for its text.
type lateError struct{ ready chan struct{} }

func (e lateError) Error() string { <-e.ready; return "late" }

func TestTwoBatchesThatFinishTheSameItemBothReturn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(2, 8)
		loop := b.loop()
		leases := b.claimBatch(t.Context(), loop, 2, 2)
		late, first := lateError{make(chan struct{})}, make(chan []client.Attempt)
		go func() {
			attempts, _ := loop.FinishBatch(t.Context(), []client.ItemResult{{Lease: leases[0], Err: late}, {Lease: leases[1]}})
			first <- attempts
		}()
		synctest.Wait()
		second, err := loop.FinishBatch(t.Context(), allDone(leases[:1], nil))
		if got := outcomesOf(second); err != nil || got != "done" {
			t.Errorf("the second batch gave %s and %v", got, err)
		}
		close(late.ready)
		select {
		case attempts := <-first:
			if got := outcomesOf(attempts); got != "done, done" {
				t.Errorf("the first batch gave %s", got)
			}
		case <-time.After(time.Hour):
			t.Fatal("the first batch never returned")
		}
	})
}
