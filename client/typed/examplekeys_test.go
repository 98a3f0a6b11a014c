package typed_test

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"raftboard/client"
	"raftboard/client/typed"
)

// A key gives its newest version, and a ref the version that it names.
func ExampleGet() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	for _, port := range []int{80, 8970} {
		_, err := typed.Append(ctx, board, "facts/port", port)
		check(err)
	}

	for _, keyOrRef := range []string{"facts/port", "facts/port@1"} {
		entry, err := typed.Get[int](ctx, board, keyOrRef)
		check(err)
		fmt.Println(entry.Ref, entry.Value, "by", entry.Author)
	}
	// Output:
	// facts/port@2 8970 by ann
	// facts/port@1 80 by ann
}

// Mutate changes only a key that has a value.
func ExampleMutate() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	exclaim := func(draft string) (string, error) { return draft + "!", nil }

	if _, err := typed.Mutate(ctx, board, "draft", exclaim); errors.Is(err, client.ErrNotFound) {
		fmt.Println("no draft yet")
	}
	_, err := board.Client().Set(ctx, "draft", []byte(`"Hello"`), client.SetOptions{})
	check(err)
	draft, err := typed.Mutate(ctx, board, "draft", exclaim)
	check(err)
	fmt.Println(draft)
	// Output:
	// no draft yet
	// Hello!
}

// The first call starts from the initial value, and the second from the stored one.
func ExampleMutateOrCreate() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()

	for _, heading := range []string{"Method", "Results"} {
		outline, err := typed.MutateOrCreate(ctx, board, "draft", []string{"Title"}, func(outline []string) ([]string, error) {
			return append(outline, heading), nil
		})
		check(err)
		fmt.Println(outline)
	}
	// Output:
	// [Title Method]
	// [Title Method Results]
}

// A finding cites the fact that it rests on. If that fact turns out wrong, the finding's readers are warned.
func ExampleAppend() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()

	fact, err := typed.Append(ctx, board, "facts/db", "The pool has 2 connections.")
	check(err)
	finding, err := typed.Append(ctx, board, "findings/db", "The pool is too small.", fact)
	check(err)

	_, err = board.Client().Invalidate(ctx, fact, "it has 20")
	check(err)
	entry, err := typed.Get[string](ctx, board, finding)
	check(err)
	fmt.Println(finding, "has a warning:", entry.Warning != "")
	// Output: findings/db@1 has a warning: true
}

// A search takes plain words, and also finds other forms of them.
func ExampleSearch() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()
	for key, text := range map[string]string{"findings/db": "The pool deadlocks.", "findings/api": "Retries add load."} {
		_, err := typed.Append(ctx, board, key, text)
		check(err)
	}

	hits, err := typed.Search(ctx, board, "why is there a deadlock?", typed.SearchOptions{Pattern: "findings/*"})
	check(err)
	for _, hit := range hits {
		fmt.Println(hit.Ref, hit.Snippet)
	}
	// Output: findings/db@1 The pool deadlocks.
}

// Two callers take turns. They could just as well be programs on different machines.
func ExampleWithLock() {
	ctx, board, cleanUp := newBoard()
	defer cleanUp()

	var callers sync.WaitGroup
	for range 2 {
		callers.Go(func() {
			check(typed.WithLock(ctx, board, "deploy", func(ctx context.Context) error {
				fmt.Println("a deploy begins")
				ref, err := typed.Append(ctx, board, "facts/deploys", "done")
				fmt.Println("it ends as", ref)
				return err
			}))
		})
	}
	callers.Wait()
	// Output:
	// a deploy begins
	// it ends as facts/deploys@1
	// a deploy begins
	// it ends as facts/deploys@2
}
