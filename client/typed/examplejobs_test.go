package typed_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
)

// The second attempt gets the step's result from the board, and does not pay for it again.
func ExampleStep() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/essay", "apples"))

	opts := typed.WorkOptions{Pattern: "claims/*", RetryAfter: time.Millisecond, UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (string, error) {
		draft, err := typed.Step(ctx, job, "draft", func() (string, error) {
			fmt.Println("the model is called")
			return "On " + job.Input, nil
		})
		if err != nil {
			return "", err
		}
		fmt.Printf("attempt %d has %q\n", job.Attempt, draft)
		if job.Attempt == 1 {
			return "", errors.New("the printer is jammed")
		}
		return draft, nil
	}))
	// Output:
	// the model is called
	// attempt 1 has "On apples"
	// attempt 2 has "On apples"
}

// A job that waits takes no slot, so one worker runs both items.
func ExampleWaitFor() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/report", "How long is the page?"))
	check(typed.Post(ctx, board, "claims/page", "apple"))

	opts := typed.WorkOptions{
		Pattern: "claims/*", UntilEmpty: true,
		OnItem: func(a client.Attempt) { fmt.Println(a.Key, a.Outcome) },
	}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (int, error) {
		if job.Key == "claims/page" {
			return len(job.Input), nil
		}
		pages, err := typed.WaitFor[int](ctx, job, "pages", []string{"claims/page"}, typed.WaitOptions{})
		if err != nil {
			return 0, err // after client.ErrSuspended, the job runs again from the top
		}
		fmt.Println(pages.Results)
		return pages.Results["claims/page"], nil
	}))
	// Output:
	// claims/report waiting
	// claims/page done
	// map[claims/page:5]
	// claims/report done
}

// The item rests on the board, so a sleep of days would also outlast its worker.
func ExampleSleep() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/remind", "Water the plants."))

	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (any, error) {
		if err := typed.Sleep(ctx, job, "rest", time.Millisecond); err != nil {
			return nil, err
		}
		fmt.Println("attempt", job.Attempt, "says:", job.Input)
		return nil, nil
	}))
	// Output: attempt 1 says: Water the plants.
}

// The parent runs twice, before and after its wait, and still posts only one child.
func ExamplePostChild() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/book", "apple"))

	opts := typed.WorkOptions{Pattern: "claims/**", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (int, error) {
		if job.Key != "claims/book" {
			fmt.Println("a child counts", job.Input)
			return len(job.Input), nil
		}
		key, err := typed.PostChild(ctx, board, "claims/pages", job.Input)
		if err != nil {
			return 0, err
		}
		pages, err := typed.WaitFor[int](ctx, job, "pages", []string{key}, typed.WaitOptions{})
		if err != nil {
			return 0, err
		}
		fmt.Println("the parent gets", pages.Results[key])
		return pages.Results[key], nil
	}))
	// Output:
	// a child counts apple
	// the parent gets 5
}

// The parent chooses the keys of its children, and adds up their results.
func ExamplePostChildren() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/book", ""))

	opts := typed.WorkOptions{Pattern: "claims/**", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (total int, err error) {
		if job.Key != "claims/book" {
			return len(job.Input), nil
		}
		children := []typed.Item[string]{{Key: "claims/book/1", Input: "apple"}, {Key: "claims/book/2", Input: "banana"}}
		keys, err := typed.PostChildren(ctx, board, children)
		if err != nil {
			return 0, err
		}
		pages, err := typed.WaitFor[int](ctx, job, "pages", keys, typed.WaitOptions{})
		if err != nil {
			return 0, err
		}
		for _, letters := range pages.Results {
			total += letters
		}
		fmt.Println(total, "letters")
		return total, nil
	}))
	// Output: 11 letters
}

// The parent words its child's input differently on each run, as a model would. The first post stands.
func ExamplePostNamed() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/plan", ""))

	runs := 0
	opts := typed.WorkOptions{Pattern: "claims/**", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (string, error) {
		if job.Key != "claims/plan" {
			return job.Input, nil
		}
		runs++
		keys, err := typed.PostNamed(ctx, board, "research", "claims/tasks", typed.Item[string]{Input: fmt.Sprint("wording ", runs)})
		if err != nil {
			return "", err
		}
		tasks, err := typed.WaitFor[string](ctx, job, "tasks", keys, typed.WaitOptions{})
		if err != nil {
			return "", err
		}
		fmt.Println("run", runs, "gets the result of", tasks.Done[0].Value)
		return "", nil
	}))
	// Output: run 2 gets the result of wording 1
}

// A job asks a person, and goes on when the answer is there.
func ExampleAsk() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/deploy", "v2"))

	var question string
	opts := typed.WorkOptions{Pattern: "claims/deploy", UntilEmpty: true}
	opts.OnItem = func(a client.Attempt) {
		if a.Outcome == client.AttemptWaiting {
			check(typed.Answer(ctx, board, question, true)) // Ann would do this in the dashboard
		}
	}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (_ any, err error) {
		if question, err = typed.Ask(ctx, board, "claims/questions", "ann", "Deploy "+job.Input+"?"); err != nil {
			return nil, err
		}
		answers, err := typed.WaitFor[bool](ctx, job, "approval", []string{question}, typed.WaitOptions{})
		if err != nil {
			return nil, err
		}
		fmt.Println(answers.Done[0].Worker, "says", answers.Done[0].Value)
		return nil, nil
	}))
	// Output: ann says true
}

// The answer names the version of the question that was read, in case the question changes meanwhile.
func ExampleAnswer() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.PostAll(ctx, board, []typed.Item[string]{{Key: "claims/colour", Input: "Which colour?", For: "ann"}}))

	check(typed.Answer(ctx, board, "claims/colour@1", "green"))
	result, err := typed.WaitForResult[string](ctx, board, "claims/colour")
	check(err)
	fmt.Println(result.Worker, "says", result.Value)
	// Output: ann says green
}

// A signal counts even if it comes before the job waits for it, as a payment's webhook may.
func ExampleSignal() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/orders/7", "claims/payments/7"))

	check(typed.Signal(ctx, board, "claims/payments/7", 25))

	opts := typed.WorkOptions{Pattern: "claims/orders/*", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (any, error) {
		paid, err := typed.WaitFor[int](ctx, job, "payment", []string{job.Input}, typed.WaitOptions{Timeout: time.Hour})
		if err != nil {
			return nil, err
		}
		fmt.Println(job.Key, "is paid with", paid.Results[job.Input])
		return nil, nil
	}))
	// Output: claims/orders/7 is paid with 25
}
