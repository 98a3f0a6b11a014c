package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A key has a version, which each write raises.
func ExampleBoard_Get() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	if _, _, err := board.Get(ctx, "draft", client.ReadOptions{}); errors.Is(err, client.ErrNotFound) {
		fmt.Println("no draft yet")
	}
	if _, err := board.Set(ctx, "draft", []byte(`"Hello"`), client.SetOptions{}); err != nil {
		log.Fatal(err)
	}
	got, _, err := board.Get(ctx, "draft", client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s, version %d, by %s\n", got.Entry.Value, got.Entry.Version, got.Entry.Author)
	// Output:
	// no draft yet
	// "Hello", version 1, by ann
}

// Two writers have read version 1. The second one gets a conflict, with the value to merge with.
func ExampleBoard_Set() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	if _, err := board.Set(ctx, "draft", []byte(`"Hello"`), client.SetOptions{}); err != nil {
		log.Fatal(err)
	}

	if _, err := board.Set(ctx, "draft", []byte(`"Hello, world"`), client.SetOptions{IfVersion: 1}); err != nil {
		log.Fatal(err)
	}
	res, err := board.As("bob").Set(ctx, "draft", []byte(`"Hi"`), client.SetOptions{IfVersion: 1})
	if errors.Is(err, client.ErrConflict) {
		fmt.Printf("%s wrote version %d first: %s\n", res.Author, res.Version, res.Value)
	}
	// Output: ann wrote version 2 first: "Hello, world"
}

// Mutate updates a key safely. It calls the function again if somebody else wrote the key meanwhile.
func ExampleBoard_Mutate() {
	board, cleanUp := newBoard()
	defer cleanUp()

	countEdit := func(current *boardpb.Entry) ([]byte, error) {
		var draft struct{ Edits int }
		if current != nil {
			if err := json.Unmarshal(current.Value, &draft); err != nil {
				return nil, err
			}
		}
		draft.Edits++
		fmt.Println("edit", draft.Edits)
		return json.Marshal(draft)
	}
	for range 2 {
		if _, err := board.Mutate(context.Background(), "draft", countEdit); err != nil {
			log.Fatal(err) // ErrConflict after four tries
		}
	}
	// Output:
	// edit 1
	// edit 2
}

// Many agents can append to one key at once. History returns the newest items first.
func ExampleBoard_Append() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	if _, err := board.Append(ctx, "facts/api", []byte(`"It listens on port 8970."`), client.AppendOptions{}); err != nil {
		log.Fatal(err)
	}
	if _, err := board.As("bob").Append(ctx, "facts/api", []byte(`"It speaks gRPC."`), client.AppendOptions{}); err != nil {
		log.Fatal(err)
	}
	facts, _, err := board.History(ctx, "facts/api", 10, 0, client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for _, fact := range facts.Entries {
		fmt.Println(fact.Author, string(fact.Value))
	}
	// Output:
	// bob "It speaks gRPC."
	// ann "It listens on port 8970."
}

// A transaction applies all its operations if its guards hold, and otherwise none.
func ExampleBoard_Txn() {
	board, cleanUp := newBoard()
	defer cleanUp()

	guards := []*boardpb.Guard{{Test: &boardpb.Guard_Absent{Absent: "draft"}}}
	ops := []*boardpb.TxnOp{
		{Op: &boardpb.TxnOp_Set{Set: &boardpb.Set{Key: "draft", Value: []byte(`"Hello"`)}}},
		{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: "facts/log", Value: []byte(`"The draft is begun."`)}}},
	}
	for range 2 {
		switch res, err := board.Txn(context.Background(), guards, ops); {
		case errors.Is(err, client.ErrConflict):
			fmt.Println("nothing is written, because guard", res.GetFailedGuard(), "failed")
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println("both keys are written")
		}
	}
	// Output:
	// both keys are written
	// nothing is written, because guard 0 failed
}

// A watch with Snapshot delivers what is there, and then every change.
func ExampleBoard_Watch() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel() // ends the watch
	if _, err := board.Append(ctx, "facts/old", []byte(`1`), client.AppendOptions{}); err != nil {
		log.Fatal(err)
	}

	watch, err := board.Watch(ctx, client.WatchOptions{Patterns: []string{"facts/*"}, Snapshot: true, IncludeValues: true})
	if err != nil {
		log.Fatal(err)
	}
	for seen := 0; seen < 2; {
		m, err := watch.Next(ctx)
		if m.Kind == client.MessageSnapshotEnd {
			_, err = board.Append(ctx, "facts/new", []byte(`2`), client.AppendOptions{})
		}
		if err != nil {
			log.Fatal(err)
		}
		if m.Entry != nil {
			fmt.Println(m.Entry.Key, string(m.Entry.Value))
			seen++
		}
	}
	// Output:
	// facts/old 1
	// facts/new 2
}

// A search takes plain words, and also finds other forms of them.
func ExampleBoard_Find() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	for key, text := range map[string]string{"findings/db": `"The pool deadlocks."`, "findings/api": `"Retries add load."`} {
		if _, err := board.Append(ctx, key, []byte(text), client.AppendOptions{}); err != nil {
			log.Fatal(err)
		}
	}

	found, _, err := board.Find(ctx, &wirepb.FindQuery{Text: "why is there a deadlock?", Pattern: "findings/*"}, client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for _, hit := range found.Hits {
		fmt.Println(hit.Ref, hit.Snippet)
	}
	// Output: findings/db@1 The pool deadlocks.
}
