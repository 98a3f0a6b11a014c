package typed_test

import (
	"context"
	"errors"
	"fmt"

	"raftboard/client"
	"raftboard/client/typed"
	wirepb "raftboard/transport/pb"
)

// A reader may follow the item while it runs, or come later as this one does.
func ExampleEmit() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/essay", "apples"))

	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (string, error) {
		return typed.Step(ctx, job, "draft", func() (string, error) {
			text := "On " + job.Input
			return text, typed.Emit(ctx, job, text)
		})
	}))
	for event, err := range board.Client().Follow(ctx, "claims/essay", client.RunOptions{}) {
		check(err)
		if event.Kind == wirepb.FollowEvent_KIND_PIECE {
			fmt.Println(event.Step, string(event.Value))
		}
	}
	// Output: draft "On apples"
}

// The job of one customer cannot read the findings of another.
func ExampleJob_Board() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	check(typed.Post(ctx, board, "claims/acme/1", "pears"))

	opts := typed.WorkOptions{Pattern: "claims/*/**", Scope: []string{"findings/{group}/**"}, UntilEmpty: true}
	check(typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (string, error) {
		own, err := job.Board(ctx)
		if err != nil {
			return "", err
		}
		for _, key := range []string{"findings/acme/notes", "findings/zeta/notes"} {
			_, err := typed.Append(ctx, own, key, job.Input)
			fmt.Println(key, "forbidden:", errors.Is(err, client.ErrForbidden))
		}
		return "", nil
	}))
	// Output:
	// findings/acme/notes forbidden: false
	// findings/zeta/notes forbidden: true
}
