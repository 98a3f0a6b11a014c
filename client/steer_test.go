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
	"raftboard/fsm/state"
)

func jobItems(n int) []*boardpb.Item {
	items := make([]*boardpb.Item, n)
	for i := range items {
		items[i] = &boardpb.Item{Key: fmt.Sprintf("jobs/%04d", i)}
	}
	return items
}

func (b *jobBoard) postAll(items ...*boardpb.Item) {
	b.t.Helper()
	for _, item := range items {
		item.Value = []byte(`"input"`)
	}
	if got, err := b.PostAll(b.t.Context(), items, client.PostAllOptions{}); err != nil || got.New != len(items) {
		b.t.Fatalf("%+v, %v", got, err)
	}
}

func (b *jobBoard) counts() *boardpb.NamespaceCounts {
	b.t.Helper()
	queue, _, err := b.Queue(b.t.Context(), "jobs/**", client.ReadOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return queue.Counts
}

func only(status boardpb.ItemStatus) []boardpb.ItemStatus { return []boardpb.ItemStatus{status} }

func TestSteeringTakesSeveralStepsAndSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	const n = 1100
	for _, byKeys := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b, ctx, items := newJobBoard(t, 3, jobSettings(0, 0)), t.Context(), jobItems(n)
			b.postAll(items...)
			all := client.Selection{Pattern: "jobs/*"}
			if byKeys {
				all.Pattern = ""
				for _, item := range slices.Backward(items) {
					all.Keys = append(all.Keys, item.Key)
				}
				all.Keys = append(all.Keys, items[n-1].Key) // a repeat, in another command's share of the keys
			}
			steps, killAt := 0, 0
			all.Progress = func(client.Steered) {
				if steps++; steps == killAt {
					b.cluster.Kill(b.cluster.Leader())
				}
			}
			check := func(what string, did client.Steered, err error) {
				t.Helper()
				if err != nil || did != (client.Steered{Changed: n}) || steps < 2 {
					t.Fatalf("%s, by keys %v: %+v in %d steps, %v", what, byKeys, did, steps, err)
				}
				steps, killAt = 0, 0
			}

			trial := all
			trial.DryRun = true
			did, err := b.Cancel(ctx, trial, client.CancelOptions{})
			if steps = 0; err != nil || did.Changed != n || b.counts().Ready != n {
				t.Fatalf("a dry run, by keys %v: %+v, %v", byKeys, did, err)
			}
			did, err = b.Edit(ctx, all, client.Changes{Delay: new(time.Hour), Priority: new(uint32(1))})
			check("edit", did, err)
			if counts := b.counts(); counts.Delayed != n {
				t.Errorf("after the edit: %v", counts)
			}
			killAt = 1
			did, err = b.Cancel(ctx, all, client.CancelOptions{})
			check("cancel", did, err)
			if counts := b.counts(); counts.Cancelled != n || counts.Parked != 0 {
				t.Errorf("after the cancel: %v", counts)
			}
			all.Statuses = only(boardpb.ItemStatus_ITEM_STATUS_CANCELLED)
			did, err = b.Retry(ctx, all, client.RetryOptions{})
			check("retry", did, err)
			if counts := b.counts(); counts.Ready != n {
				t.Errorf("after the retry: %v", counts)
			}
		})
	}
}

func TestSteeringThatLeavesItemsAloneIsAnError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b"), t.Context()
		b.claimByHand("jobs/a")
		both := client.Selection{Keys: []string{"jobs/a", "jobs/b"}, DryRun: true}
		urgent := client.Changes{Priority: new(uint32(1))}
		if did, err := b.Edit(ctx, both, urgent); err != nil || did.Held != 1 {
			t.Errorf("a dry run: %+v, %v", did, err)
		}
		both.DryRun = false
		if did, err := b.Edit(ctx, both, urgent); !errors.Is(err, client.ErrPartial) || did != (client.Steered{Changed: 1, Held: 1}) {
			t.Errorf("an edit of a held item: %+v, %v", did, err)
		}
		if did, err := b.Edit(ctx, both, client.Changes{Delay: new(time.Duration(0))}); err != nil {
			t.Errorf("a held item has no delay to end: %+v, %v", did, err)
		}
		if did, err := b.Cancel(ctx, both, client.CancelOptions{}); err != nil || did != (client.Steered{Changed: 2, Held: 1}) {
			t.Errorf("a cancel of a held item: %+v, %v", did, err)
		}
		mistyped := client.Selection{Keys: []string{"jobs/a", "jobs/c"}, Statuses: only(boardpb.ItemStatus_ITEM_STATUS_CANCELLED)}
		did, err := b.Retry(ctx, mistyped, client.RetryOptions{})
		if !errors.Is(err, client.ErrPartial) || did.Changed != 1 || fmt.Sprint(did.UnknownKeys()) != "[jobs/c]" {
			t.Errorf("a retry of a mistyped key: %+v, %v", did, err)
		}
	})
}

func TestACancelThatCannotLookUpItsUnchangedKeysSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		mistyped := client.Selection{Keys: []string{"jobs/a", "jobs/c"}, Progress: func(client.Steered) { b.loseAnswersFor(6 * time.Second) }}
		did, err := b.Cancel(ctx, mistyped, client.CancelOptions{})
		if !errors.Is(err, client.ErrUnavailable) || did.Changed != 1 || !strings.Contains(err.Error(), "1 of the selected items were changed") {
			t.Errorf("got %+v, %v", did, err)
		}
	})
}

func TestALongListOfKeysStartsNothingBetweenItsPartsEvenIfTheLeaderDies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx, items := newJobBoard(t, 3, jobSettings(0, 0)), t.Context(), jobItems(2*state.MaxSelectedKeys)
		items = append(items, &boardpb.Item{Key: "jobs/deploy", After: []string{items[0].Key}})
		b.postAll(items...)
		idle, granted := b.loop(), make(chan *client.Lease)
		go func() {
			lease, _, _ := idle.Claim(ctx, "jobs/deploy", client.ClaimOptions{Wait: 20 * time.Second})
			granted <- lease
		}()
		time.Sleep(time.Second)
		all := client.Selection{Progress: func(did client.Steered) {
			if did.Changed == state.MaxSelectedKeys {
				b.cluster.Kill(b.cluster.Leader())
			}
			time.Sleep(400 * time.Millisecond) // a slow link
		}}
		for _, item := range items {
			all.Keys = append(all.Keys, item.Key)
		}
		did, err := b.Cancel(ctx, all, client.CancelOptions{})
		if lease := <-granted; err != nil || did != (client.Steered{Changed: uint64(len(items))}) || lease != nil {
			t.Errorf("the cancel gave %+v, %v; the deploy started: %t", did, err, lease != nil)
		}
	})
}

func TestACancelReachesDependentsAndARetryBringsALongChainBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 1100
		b, ctx, items := newJobBoard(t, 1, jobSettings(0, 0)), t.Context(), jobItems(n)
		for i := range n - 1 { // against the order of the keys
			items[i].Needs = []string{items[i+1].Key}
		}
		b.postAll(items...)
		did, err := b.Cancel(ctx, client.Selection{Pattern: items[n-1].Key}, client.CancelOptions{Dependents: true})
		if err != nil || did != (client.Steered{Changed: 1, Dependents: n - 1}) {
			t.Fatalf("cancel: %+v, %v", did, err)
		}
		did, err = b.Retry(ctx, client.Selection{Pattern: "jobs/*", Statuses: only(boardpb.ItemStatus_ITEM_STATUS_CANCELLED)}, client.RetryOptions{})
		if counts := b.counts(); err != nil || did.Changed != n || counts.Ready != 1 || counts.Blocked != n-1 {
			t.Errorf("retry: %+v, %v; then %v", did, err, counts)
		}
	})
}

func TestSteeringThatIsRefusedChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx, items := newJobBoard(t, 1, jobSettings(0, 0)), t.Context(), jobItems(1100)
		b.postAll(items...)
		last := items[len(items)-1].Key
		_, err := b.Edit(ctx, client.Selection{Pattern: "jobs/*"}, client.Changes{Needs: &[]string{last}})
		if refused, is := errors.AsType[*client.Error](err); !is || refused.Result.Field != "cycle" || !strings.Contains(err.Error(), last) {
			t.Errorf("an edit whose last step makes a cycle: %v", err)
		}
		for _, items := range []client.Selection{{}, {Pattern: "jobs/*", Keys: []string{last}}} {
			if _, err := b.Cancel(ctx, items, client.CancelOptions{}); !errors.Is(err, client.ErrBadRequest) {
				t.Errorf("%+v: %v", items, err)
			}
		}
		var keys []string
		for _, item := range items {
			keys = append(keys, item.Key)
		}
		for _, bad := range []string{"jobs/ first", "jobs/z last"} {
			_, err := b.Cancel(ctx, client.Selection{Keys: append(keys, bad)}, client.CancelOptions{})
			if !errors.Is(err, client.ErrBadKey) || !strings.Contains(err.Error(), bad) {
				t.Errorf("%q in the second part of a list: %v", bad, err)
			}
		}
		if counts := b.counts(); int(counts.Ready) != len(items) {
			t.Errorf("%v", counts)
		}
	})
}

func TestPurgeKeepsParkedAndCancelledItemsApart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b", "jobs/c"), t.Context()
		res, err := claim(t, ctx, b.loop(), "jobs/a", 0).Park(ctx, "broken")
		ok(t, "park", res, err)
		b.cancel("jobs/b")
		b.cancel("jobs/c")
		if _, err := b.Purge(ctx, "jobs/*", client.PurgeOptions{Parked: true, Cancelled: true}); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("both at once: %v", err)
		}
		if got, err := b.Purge(ctx, "jobs/*", client.PurgeOptions{Cancelled: true}); err != nil || got.Items != 2 || b.counts().Parked != 1 {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

func TestUntilEmptyNamesTheStepForEachCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postAll(&boardpb.Item{Key: "jobs/broken"}, &boardpb.Item{Key: "jobs/dropped"}, &boardpb.Item{Key: "jobs/unwanted"},
			&boardpb.Item{Key: "jobs/needy", Needs: []string{"jobs/dropped"}}, &boardpb.Item{Key: "jobs/report", After: []string{"jobs/page-*"}},
			&boardpb.Item{Key: "jobs/theirs", Assignee: "bob"})
		b.cancel("jobs/dropped")
		b.cancel("jobs/unwanted")
		err := b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 1}, alwaysFails, "jobs/broken 1 parked")
		const want = "the remaining items of jobs/* cannot succeed: 1 parked, 2 stuck; " +
			"fix the cause, run `raftboard retry -b jobs jobs/broken` (the poster or an operator may), and start work again; " +
			"`raftboard claims -b jobs 'jobs/*' --parked` lists the parked items; " +
			"to bring a cancelled item back: `raftboard retry -b jobs jobs/dropped --status cancelled`; " +
			"to give up those that need it: `raftboard cancel -b jobs jobs/dropped --dependents`; " +
			"`raftboard why -b jobs jobs/report` shows what it waits for in vain"
		if err == nil || err.Error() != want {
			t.Errorf("Work returned %v", err)
		}
	})
}

func TestFollowResultsWaitsForOpenQueuesAndOtherNamesButNotForCancelledItems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/cancelled"), t.Context()
		b.cancel("jobs/cancelled")
		b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Open: new(true)})
		var got []string
		followed := make(chan struct{})
		go func() {
			defer close(followed)
			for item, err := range b.FollowResults(ctx, "jobs/*", client.FollowOptions{UntilEmpty: true}) {
				got = append(got, fmt.Sprint(item.GetKey(), " ", string(item.GetResult()), " ", err))
			}
		}()
		complete := func(as, key, result string) *client.Lease {
			time.Sleep(10 * time.Second)
			loop, err := b.As(as).OpenLoop(ctx, client.LoopOptions{})
			if err != nil {
				t.Fatal(err)
			}
			lease := claim(t, ctx, loop, key, 0)
			res, err := lease.Complete(ctx, []byte(result), "")
			ok(t, "complete", res, err)
			time.Sleep(10 * time.Second)
			return lease
		}
		first := complete("ann", "jobs/a", "1")
		if _, err := b.lead().Retry(ctx, client.Selection{Pattern: "jobs/a", Statuses: only(boardpb.ItemStatus_ITEM_STATUS_DONE)}, client.RetryOptions{Note: "too short"}); err != nil {
			t.Fatal(err)
		}
		retried := complete("bob", "jobs/a", "2").Retried()
		if first.Retried() != nil || retried.GetBy() != "lead" || retried.GetNote() != "too short" || retried.GetWorker() != "ann" || retried.GetResultRef() != "jobs/a@2" {
			t.Errorf("the claimants were told %v and %v", first.Retried(), retried)
		}
		b.enqueue(&boardpb.Item{Key: "jobs/b", Assignee: "bob"})
		b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Open: new(false)})
		complete("bob", "jobs/b", "3")
		select {
		case <-followed:
		default:
			t.Fatal("it still follows")
		}
		if want := []string{"jobs/a 1 <nil>", "jobs/a 2 <nil>", "jobs/b 3 <nil>"}; !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	})
}

func TestALastStepOfABacklogRunsAfterItemsThatArePostedLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postAll(&boardpb.Item{Key: "jobs/mail", After: []string{"jobs/report"}}, &boardpb.Item{Key: "jobs/report", After: []string{"jobs/page-*"}},
			&boardpb.Item{Key: "jobs/page-1"})
		var order []string
		err := b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if order = append(order, l.Key()); l.Key() == "jobs/page-1" {
				b.enqueue(&boardpb.Item{Key: "jobs/page-2", DelayMs: 5000})
			}
			return succeeds(ctx, l)
		}, "jobs/mail 1 done", "jobs/page-1 1 done", "jobs/page-2 1 done", "jobs/report 1 done")
		if err != nil || !slices.Equal(order, []string{"jobs/page-1", "jobs/page-2", "jobs/report", "jobs/mail"}) {
			t.Errorf("%q, %v", order, err)
		}
	})
}

func TestPostAllSplitsByNeedsAndAfterEntriesTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, items := newJobBoard(t, 1, jobSettings(0, 0)), jobItems(120)
		for _, item := range items[:60] {
			for _, first := range items[60:] {
				item.Needs, item.After = append(item.Needs, first.Key), append(item.After, first.Key)
			}
		}
		b.postAll(items...)
		if counts, record := b.counts(), b.item(items[60].Key); counts.Blocked != 60 || record.ExpectedDependents != 0 {
			t.Errorf("%v, %v", counts, record)
		}
	})
}

func TestPostAllRefusesAnImpossibleLastStepBeforeItWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, items := newJobBoard(t, 1, jobSettings(0, 0)), jobItems(300)
		for _, item := range items {
			item.Value = []byte("1")
		}
		items[299].After = []string{"jobs/00*", "jobs/typo"}
		_, err := b.PostAll(t.Context(), items, client.PostAllOptions{})
		if refused, is := errors.AsType[*client.ItemError](err); !is || refused.Index != 299 || !errors.Is(err, client.ErrNotFound) || b.counts().Ready > 0 {
			t.Errorf("%v; the board has %v", err, b.counts())
		}
	})
}

func TestARepeatedEditGetsItsFirstAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, once := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), client.WithIdempotencyKey(t.Context(), "edit")
		b.enqueue(&boardpb.Item{Key: "jobs/b", Needs: []string{"jobs/a"}})
		loop := b.loop()
		for range 2 {
			if did, err := b.Edit(once, client.Selection{Pattern: "jobs/b"}, client.Changes{Needs: &[]string{}}); err != nil || did.Changed != 1 {
				t.Fatalf("%+v, %v", did, err)
			}
			claim(t, t.Context(), loop, "jobs/b", 0)
		}
	})
}

func keysOfItems(items []*boardpb.Item) (keys []string) {
	for _, item := range items {
		keys = append(keys, item.Key)
	}
	return keys
}

// completeByKey does the items in the given order.
func (b *jobBoard) completeByKey(keys ...string) {
	b.t.Helper()
	loop := b.loop()
	for _, key := range keys {
		lease, _, err := loop.Claim(b.t.Context(), key, client.ClaimOptions{})
		if err == nil {
			_, err = lease.Complete(b.t.Context(), nil, "")
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
}

func TestALongRetryDoesNotCallItsOwnItemsOutdated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, items := newJobBoard(t, 1, jobSettings(0, 0)), jobItems(state.MaxSelectedKeys+2)
		first, second, last := items[0], items[len(items)-2], items[len(items)-1]
		last.Needs = []string{first.Key}
		b.postAll(append(items, &boardpb.Item{Key: "jobs/sum", Needs: []string{first.Key, second.Key}})...)
		b.completeByKey(first.Key, second.Key, last.Key, "jobs/sum")
		for _, dryRun := range []bool{true, false} {
			all := client.Selection{Keys: keysOfItems(items), Statuses: only(boardpb.ItemStatus_ITEM_STATUS_DONE), DryRun: dryRun}
			did, err := b.Retry(t.Context(), all, client.RetryOptions{})
			if err != nil || did.Changed != 3 || did.Outdated != 1 || !slices.Equal(did.OutdatedKeys(), []string{"jobs/sum"}) {
				t.Errorf("with DryRun %t: %+v, %v", dryRun, did, err)
			}
		}
	})
}

func TestALongRetryStartsNoItemBeforeAPrerequisiteInALaterPart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx, items := newJobBoard(t, 1, jobSettings(0, 0)), t.Context(), jobItems(state.MaxSelectedKeys+1)
		b.postAll(items...)
		keys := keysOfItems(items)
		_, edited := b.Edit(ctx, client.Selection{Pattern: keys[0]}, client.Changes{After: &[]string{keys[len(keys)-1]}})
		_, cancelled := b.Cancel(ctx, client.Selection{Keys: keys}, client.CancelOptions{})
		idle, granted := b.loop(), make(chan *client.Lease)
		go func() {
			lease, _, _ := idle.ClaimNext(ctx, keys[0], client.ClaimOptions{Wait: 20 * time.Second})
			granted <- lease
		}()
		time.Sleep(time.Second)
		slowly := func(client.Steered) { time.Sleep(400 * time.Millisecond) }
		_, err := b.Retry(ctx, client.Selection{Keys: keys, Statuses: only(boardpb.ItemStatus_ITEM_STATUS_CANCELLED), Progress: slowly}, client.RetryOptions{})
		if err := errors.Join(edited, cancelled, err); <-granted != nil || err != nil || b.counts().Blocked != 1 {
			t.Errorf("got %v, and then %v", err, b.counts())
		}
	})
}
