package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// A cancelled item is not worked on, and a last step does not wait for it. Retry brings it back.
func ExampleBoard_Cancel() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	items := []*boardpb.Item{
		{Key: "claims/report", Value: []byte(`{}`), After: []string{"claims/page-*"}},
		{Key: "claims/page-1", Value: []byte(`{}`)},
		{Key: "claims/page-2", Value: []byte(`{}`)},
	}
	if _, err := board.PostAll(ctx, items, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}
	work := func() {
		err := board.Work(ctx, client.WorkOptions{Pattern: "claims/*", MaxAttempts: 3, UntilEmpty: true},
			func(_ context.Context, item *client.Lease) (client.Done, error) {
				fmt.Printf("%s %q\n", item.Key(), item.Retried().GetNote())
				return client.Done{}, nil
			})
		if err != nil {
			log.Fatal(err)
		}
	}

	did, err := board.Cancel(ctx, client.Selection{Pattern: "claims/page-2"}, client.CancelOptions{Reason: "the site is down"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(did.Changed, "cancelled")
	work()

	cancelled := client.Selection{Pattern: "claims/*", Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_CANCELLED}}
	if _, err := board.Retry(ctx, cancelled, client.RetryOptions{Note: "the site is back"}); err != nil {
		log.Fatal(err)
	}
	work()
	// Output:
	// 1 cancelled
	// claims/page-1 ""
	// claims/report ""
	// claims/page-2 "the site is back"
}

// A rule keeps all workers together below a provider's rate. If the provider refuses a call all the same,
// the item waits and keeps its only attempt.
func ExampleRetryAfter() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	if _, err := board.SetQueue(ctx, &boardpb.QueueSet{Pattern: "claims/*", Rate: &boardpb.Rate{Count: 200, PerMs: 1000}}); err != nil {
		log.Fatal(err)
	}
	if _, err := board.PostAll(ctx, []*boardpb.Item{{Key: "claims/prompt", Value: []byte(`"Hello"`)}}, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}

	calls := 0
	opts := client.WorkOptions{
		Pattern: "claims/*", MaxAttempts: 1, TimeLimit: time.Minute, UntilEmpty: true,
		OnItem: func(a client.Attempt) { fmt.Println(a.Key, "attempt", a.Number, a.Outcome) },
	}
	err := board.Work(ctx, opts, func(context.Context, *client.Lease) (client.Done, error) {
		if calls++; calls == 1 {
			return client.Done{}, client.RetryAfter(10*time.Millisecond, errors.New("429 Too Many Requests"))
		}
		return client.Done{Result: []byte(`"Hi"`)}, nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// claims/prompt attempt 1 postponed
	// claims/prompt attempt 1 done
}
