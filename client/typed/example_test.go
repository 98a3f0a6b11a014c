package typed_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	boardpb "raftboard/fsm/pb"
)

// A program posts two items, works on them and prints the results. It would get its board from Connect.
// In all examples, check ends the program if it gets an error.
func Example() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()

	check(typed.Post(ctx, board, "claims/a", "apple"))
	check(typed.Post(ctx, board, "claims/b", "banana"))
	opts := typed.WorkOptions{Pattern: "claims/*", Concurrency: 4, UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(_ context.Context, job *typed.Job[string]) (string, error) {
		return strings.ToUpper(job.Input), nil
	}))
	for result, err := range typed.Results[string](ctx, board, "claims/*") {
		check(err)
		fmt.Println(result.Key, result.Value)
	}
	// Output:
	// claims/a APPLE
	// claims/b BANANA
}

// After `raftboard login`, or beside `raftboard dev`, a program needs none of these variables.
func ExampleConnect() {
	defer setVariables(map[string]string{"RAFTBOARD_PROFILE": "none", "RAFTBOARD_ENDPOINTS": devEndpoint(), "RAFTBOARD_AS": "bob"})()
	ctx := context.Background()

	board, err := typed.Connect(ctx)
	check(err)
	defer func() { _ = board.Close() }()

	ref, err := typed.Append(ctx, board, "facts/connect", "Hello")
	check(err)
	entry, err := typed.Get[string](ctx, board, ref)
	check(err)
	fmt.Println(entry.Value, "from", entry.Author)
	// Output: Hello from bob
}

// For a secured cluster, get the Config from client.LoginConfig or client.ProfileConfig.
func ExampleDial() {
	ctx := context.Background()

	board, err := typed.Dial(client.Config{Endpoints: []string{devEndpoint()}, As: "carol"}, "default")
	check(err)
	defer func() { _ = board.Close() }()

	ref, err := typed.Append(ctx, board, "facts/dial", "Hello")
	check(err)
	fmt.Println(ref)
	// Output: facts/dial@1
}

// Posting an item again is safe. Another input under its key is refused.
func ExamplePost() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()

	check(typed.Post(ctx, board, "claims/a", "apple"))
	check(typed.Post(ctx, board, "claims/a", "apple"))
	if err := typed.Post(ctx, board, "claims/a", "avocado"); errors.Is(err, client.ErrExists) {
		fmt.Println("claims/a has another input")
	}
	// Output: claims/a has another input
}

// Each call posts a new item, under a key that the board makes up.
func ExamplePostTo() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()

	for range 2 {
		_, err := typed.PostTo(ctx, board, "claims/emails", "Hello")
		check(err)
	}
	opts := typed.WorkOptions{Pattern: "claims/emails/*", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(_ context.Context, job *typed.Job[string]) (any, error) {
		fmt.Println("sending", job.Input)
		return nil, nil
	}))
	// Output:
	// sending Hello
	// sending Hello
}

// Workers get prerequisites first, and otherwise the items with the lowest priority number.
func ExamplePostAll() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()

	check(typed.PostAll(ctx, board, []typed.Item[string]{
		{Key: "claims/test", Input: "./...", Needs: []string{"claims/build"}},
		{Key: "claims/build", Input: "./..."},
		{Key: "claims/hotfix", Input: "main", Priority: new(uint32(0))},
	}))
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(_ context.Context, job *typed.Job[string]) (any, error) {
		fmt.Println(job.Key)
		return nil, nil
	}))
	// Output:
	// claims/hotfix
	// claims/build
	// claims/test
}

// The job gets its input as your own type. An error makes Work try the item again.
func ExampleWork() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	type order struct{ Price, Count int }
	check(typed.Post(ctx, board, "claims/order", order{Price: 3, Count: 4}))

	opts := typed.WorkOptions{
		Pattern: "claims/*", RetryAfter: time.Millisecond, UntilEmpty: true,
		OnItem: func(a client.Attempt) { fmt.Println(a.Key, "attempt", a.Number, a.Outcome) },
	}
	check(typed.Work(ctx, board, opts, func(_ context.Context, job *typed.Job[order]) (int, error) {
		if job.Attempt == 1 {
			return 0, errors.New("the server is busy")
		}
		return job.Input.Price * job.Input.Count, nil
	}))
	// Output:
	// claims/order attempt 1 failed
	// claims/order attempt 2 done
}

// countLetters works on the items of a pattern until none is left.
func countLetters(ctx context.Context, board *typed.Board, pattern string) {
	opts := typed.WorkOptions{Pattern: pattern, UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(_ context.Context, job *typed.Job[string]) (int, error) { return len(job.Input), nil }))
}

// Results gives all results or an error, so a report cannot miss one.
func ExampleResults() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/a", "apple"))

	for _, err := range typed.Results[int](ctx, board, "claims/*") {
		fmt.Println("too early:", errors.Is(err, client.ErrPartial))
	}
	countLetters(ctx, board, "claims/*")
	for result, err := range typed.Results[int](ctx, board, "claims/*") {
		check(err)
		fmt.Println(result.Key, result.Value, "by", result.Worker)
	}
	// Output:
	// too early: true
	// claims/a 5 by ann
}

// Only one of the two items is done so far.
func ExamplePartialResults() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/a", "apple"))
	check(typed.Post(ctx, board, "claims/b", "banana"))
	countLetters(ctx, board, "claims/b")

	for result, err := range typed.PartialResults[int](ctx, board, "claims/*") {
		check(err)
		fmt.Println(result.Key, result.Value)
	}
	// Output: claims/b 6
}

// A result is outdated once a result that it was made from is done again.
func ExampleResultsWithOutdated() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.PostAll(ctx, board, []typed.Item[string]{
		{Key: "claims/data", Input: "rows"},
		{Key: "claims/report", Input: "summary", Needs: []string{"claims/data"}},
	}))
	countLetters(ctx, board, "claims/*")
	data := client.Selection{Pattern: "claims/data", Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE}}
	_, err := board.Client().Retry(ctx, data, client.RetryOptions{})
	check(err)
	countLetters(ctx, board, "claims/data")

	for result, err := range typed.ResultsWithOutdated[int](ctx, board, "claims/*") {
		check(err)
		fmt.Printf("%s %d %q\n", result.Key, result.Value, result.Standing)
	}
	// Output:
	// claims/data 4 ""
	// claims/report 7 "outdated"
}

// The worker could just as well run on another machine.
func ExampleWaitForResult() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/a", "apple"))
	var worker sync.WaitGroup
	defer worker.Wait()
	worker.Go(func() { countLetters(ctx, board, "claims/*") })

	result, err := typed.WaitForResult[int](ctx, board, "claims/a")
	check(err)
	fmt.Println(result.Value)
	// Output: 5
}

// A queue serves calls like a function that runs elsewhere.
func ExamplePostAndWait() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	serving, stop := context.WithCancel(ctx)
	var worker sync.WaitGroup
	worker.Go(func() {
		shout := func(_ context.Context, job *typed.Job[string]) (string, error) {
			return strings.ToUpper(job.Input), nil
		}
		check(typed.Work(serving, board, typed.WorkOptions{Pattern: "claims/words/*"}, shout))
	})

	result, err := typed.PostAndWait[string](ctx, board, "claims/words", "apple")
	check(err)
	fmt.Println(result.Value)
	stop()
	worker.Wait()
	// Output: APPLE
}
