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

// The board makes up the keys, so two equal inputs are two items.
func ExampleBoard_PostTo() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	items := []*boardpb.Item{{Value: []byte(`"Hello"`)}, {Value: []byte(`"Hello"`)}}
	keys, _, err := board.PostTo(ctx, "claims/emails", items, client.PostToOptions{})
	if err != nil {
		log.Fatal(err)
	}
	queue, _, err := board.Queue(ctx, "claims/emails/*", client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(keys), "keys,", queue.Counts.Ready, "items are ready")
	// Output: 2 keys, 2 items are ready
}

// The second attempt gets the step's result from the board, and does not pay for it again.
func ExampleLease_Step() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	if _, err := board.PostAll(ctx, []*boardpb.Item{{Key: "claims/essay", Value: []byte(`{}`)}}, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}

	opts := client.WorkOptions{Pattern: "claims/*", RetryAfter: time.Millisecond, UntilEmpty: true}
	err := board.Work(ctx, opts, func(ctx context.Context, item *client.Lease) (client.Done, error) {
		draft, err := item.Step(ctx, "draft", func(context.Context) ([]byte, error) {
			fmt.Println("the model is called")
			return []byte(`"Once upon a time"`), nil
		})
		if err != nil {
			return client.Done{}, err
		}
		fmt.Println("attempt", item.Attempt(), "has", string(draft))
		if item.Attempt() == 1 {
			return client.Done{}, errors.New("the printer is jammed")
		}
		return client.Done{Result: draft}, nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// the model is called
	// attempt 1 has "Once upon a time"
	// attempt 2 has "Once upon a time"
}

// A job that waits takes no slot, so one worker runs both the parent and its child.
func ExampleLease_WaitFor() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	if _, err := board.PostAll(ctx, []*boardpb.Item{{Key: "claims/book", Value: []byte(`{}`)}}, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}

	opts := client.WorkOptions{
		Pattern: "claims/*", UntilEmpty: true,
		OnItem: func(a client.Attempt) { fmt.Println(a.Key, a.Outcome) },
	}
	err := board.Work(ctx, opts, func(ctx context.Context, item *client.Lease) (client.Done, error) {
		if item.Key() == "claims/page" {
			return client.Done{Result: []byte(`250`)}, nil
		}
		children := []*boardpb.Item{{Key: "claims/page", Value: []byte(`{}`)}}
		if _, err := board.PostAll(ctx, children, client.PostAllOptions{Child: true}); err != nil {
			return client.Done{}, err
		}
		pages, err := item.WaitFor(ctx, "pages", []string{"claims/page"}, client.WaitOptions{})
		if err != nil {
			return client.Done{}, err // after ErrSuspended, the job runs again from the top
		}
		fmt.Println("words:", string(pages.Results["claims/page"]))
		return client.Done{}, nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// claims/book waiting
	// claims/page done
	// words: 250
	// claims/book done
}
