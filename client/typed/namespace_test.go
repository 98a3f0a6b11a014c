package typed_test

import (
	"testing"

	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func TestOneErrorNamesTheFunctionAndTheNamespaceToUse(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	wantWords(t, typed.Post(ctx, board, "emails", 1), `typed.PostTo(ctx, board, "emails", input)`, "'emails/**:mode=leased'")
	wantWords(t, typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims"}, returnInput[int]), `the pattern "claims/**"`)
	_, err := typed.Mutate(ctx, board, "user:1", func(n int) (int, error) { return n, nil })
	wantWords(t, err, "joined by /")
	_, err = typed.Append(ctx, board, "draft", 1)
	wantWords(t, err, "write draft with typed.Mutate")
}
