package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
)

// This program posts three items, works on them and prints the results. The examples of the methods
// get their board in the same way.
func Example() {
	endpoint, stop := startDevNode() // or run `raftboard dev`, and use "127.0.0.1:8970"
	defer stop()

	c, err := client.Dial(client.Config{Endpoints: []string{endpoint}, As: "ann"})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	board := c.Board("default")
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	var items []*boardpb.Item
	for _, fruit := range []string{"apple", "banana", "cherry"} {
		items = append(items, &boardpb.Item{Key: "claims/" + fruit, Value: fmt.Appendf(nil, "%q", fruit)})
	}
	if _, err := board.PostAll(ctx, items, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}

	opts := client.WorkOptions{Pattern: "claims/*", Concurrency: 2, MaxAttempts: 3, UntilEmpty: true}
	err = board.Work(ctx, opts, func(ctx context.Context, item *client.Lease) (client.Done, error) {
		input, err := item.Input(ctx)
		return client.Done{Result: bytes.ToUpper(input)}, err
	})
	if err != nil {
		log.Fatal(err)
	}

	for item, err := range board.Results(ctx, "claims/*", client.ReadOptions{}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(item.Key, string(item.Result))
	}
	// Output:
	// claims/apple "APPLE"
	// claims/banana "BANANA"
	// claims/cherry "CHERRY"
}

// A secured cluster needs its certificate authority and a token.
func ExampleDial_token() {
	authority, err := certs.OpenClient(certs.Paths{CA: "ca.crt"})
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.Dial(client.Config{
		Endpoints: []string{"n1:8970", "n2:8970", "n3:8970"},
		TLS:       authority.Fresh(""),
		TokenFile: "worker.token",
	})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = c.Close() }()
}

// Workers get prerequisites first, and otherwise the items with the lowest priority number.
// A second call with the same list posts nothing twice.
func ExampleBoard_PostAll() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	items := []*boardpb.Item{
		{Key: "claims/test", Value: []byte(`"./..."`), Needs: []string{"claims/build"}},
		{Key: "claims/build", Value: []byte(`"./..."`)},
		{Key: "claims/hotfix", Value: []byte(`"main"`), Priority: new(uint32(0))},
	}
	for range 2 {
		posted, err := board.PostAll(ctx, items, client.PostAllOptions{})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(posted.New, "new,", posted.Existing, "existing")
	}

	err := board.Work(ctx, client.WorkOptions{Pattern: "claims/*", MaxAttempts: 3, UntilEmpty: true},
		func(_ context.Context, item *client.Lease) (client.Done, error) {
			fmt.Println(item.Key())
			return client.Done{}, nil
		})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// 3 new, 0 existing
	// 0 new, 3 existing
	// claims/hotfix
	// claims/build
	// claims/test
}

// An error makes Work try the item again. A permanent error parks the item for a person to look at.
func ExampleBoard_Work() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	items := []*boardpb.Item{{Key: "claims/broken", Value: []byte(`{}`)}, {Key: "claims/flaky", Value: []byte(`{}`)}}
	if _, err := board.PostAll(ctx, items, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}

	opts := client.WorkOptions{
		Pattern: "claims/*", MaxAttempts: 3, RetryAfter: 10 * time.Millisecond, UntilEmpty: true,
		OnItem: func(a client.Attempt) { fmt.Println(a.Key, "attempt", a.Number, a.Outcome) },
	}
	err := board.Work(ctx, opts, func(_ context.Context, item *client.Lease) (client.Done, error) {
		switch {
		case item.Key() == "claims/broken":
			return client.Done{}, client.Permanent(errors.New("the input names no file"))
		case item.Attempt() == 1:
			return client.Done{}, errors.New("the server is busy")
		}
		return client.Done{Result: []byte(`"fetched"`)}, nil
	})
	if stuck, ok := errors.AsType[*client.StuckError](err); ok {
		fmt.Println(stuck.Parked, "parked")
	} else if err != nil {
		log.Fatal(err)
	}
	// Output:
	// claims/broken attempt 1 parked
	// claims/flaky attempt 1 failed
	// claims/flaky attempt 2 done
	// 1 parked
}

// A result comes with its input and the worker that made it.
func ExampleBoard_Results() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	finishOneItem(ctx, board)

	for item, err := range board.Results(ctx, "claims/*", client.ReadOptions{}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s: %s gave %s, by %s\n", item.Key, item.Input, item.Result, item.Worker)
	}
	// Output: claims/sum: [1,2] gave 3, by ann
}

// Finished items take room until you purge them.
func ExampleBoard_Purge() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	finishOneItem(ctx, board)

	purged, err := board.Purge(ctx, "claims/*", client.PurgeOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(purged.Items, "purged")
	// Output: 1 purged
}

func finishOneItem(ctx context.Context, board *client.Board) {
	if _, err := board.PostAll(ctx, []*boardpb.Item{{Key: "claims/sum", Value: []byte(`[1,2]`)}}, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}
	sum := func(context.Context, *client.Lease) (client.Done, error) {
		return client.Done{Result: []byte(`3`)}, nil
	}
	if err := board.Work(ctx, client.WorkOptions{Pattern: "claims/*", MaxAttempts: 3, UntilEmpty: true}, sum); err != nil {
		log.Fatal(err)
	}
}

// A worker posts follow-up work only while it holds its item, so a worker that was replaced cannot add any.
func ExampleBoard_Enqueue() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	if _, err := board.Enqueue(ctx, &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/index", Value: []byte(`"/"`)}}}); err != nil {
		log.Fatal(err)
	}

	err := board.Work(ctx, client.WorkOptions{Pattern: "claims/*", MaxAttempts: 3, UntilEmpty: true},
		func(ctx context.Context, item *client.Lease) (_ client.Done, err error) {
			fmt.Println(item.Key())
			if item.Key() == "claims/index" {
				found := []*boardpb.Item{{Key: "claims/about", Value: []byte(`"/about"`)}}
				_, err = item.Loop().Enqueue(ctx, &boardpb.Enqueue{Items: found, SkipExisting: true, Fence: item.For()})
			}
			return client.Done{}, err
		})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// claims/index
	// claims/about
}

// Claim one key yourself when Work does not fit. Only one loop holds a key at a time.
func ExampleLoop_Claim() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel() // the client renews a lease until the context of its claim ends

	ann, err := board.OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	bob, err := board.As("bob").OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	lease, _, err := ann.Claim(ctx, "claims/report", client.ClaimOptions{Duration: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	if _, res, err := bob.Claim(ctx, "claims/report", client.ClaimOptions{}); errors.Is(err, client.ErrHeld) {
		fmt.Println("held by", res.Holder)
	}

	if _, err := lease.GiveBack(ctx); err != nil {
		log.Fatal(err)
	}
	if lease, _, err = bob.Claim(ctx, "claims/report", client.ClaimOptions{Wait: time.Minute}); err != nil {
		log.Fatal(err)
	}
	if _, err := lease.Complete(ctx, []byte(`"written"`), ""); err != nil {
		log.Fatal(err) // ErrStaleLease if another worker has it by now
	}
	fmt.Println("bob completed it with generation", lease.Generation())
	// Output:
	// held by ann
	// bob completed it with generation 2
}
