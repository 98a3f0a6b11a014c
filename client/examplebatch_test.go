package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// One call of a model answers several prompts, and each item still succeeds or fails by itself.
func ExampleBoard_WorkBatch() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	items := []*boardpb.Item{
		{Key: "claims/a", Value: []byte(`"red"`)},
		{Key: "claims/b", Value: []byte(`42`)},
		{Key: "claims/c", Value: []byte(`"green"`)},
	}
	if _, err := board.PostAll(ctx, items, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}
	model := func(prompts []string) (answers []int) {
		fmt.Println("the model gets", prompts)
		for _, prompt := range prompts {
			answers = append(answers, len(prompt))
		}
		return answers
	}

	opts := client.WorkOptions{
		Pattern: "claims/*", MaxAttempts: 3, UntilEmpty: true,
		OnItem: func(a client.Attempt) { fmt.Println(a.Key, a.Outcome) },
	}
	err := board.WorkBatch(ctx, opts, 32, func(ctx context.Context, batch []*client.Lease) (results []client.ItemResult, _ error) {
		var asked []*client.Lease
		var prompts []string
		for _, item := range batch {
			input, err := item.Input(ctx)
			if err != nil {
				return results, err // it stands for every item without a result
			}
			var prompt string
			if err := json.Unmarshal(input, &prompt); err != nil {
				results = append(results, client.ItemResult{Lease: item, Err: client.Permanent(err)})
				continue
			}
			asked, prompts = append(asked, item), append(prompts, prompt)
		}
		for i, answer := range model(prompts) {
			result, err := json.Marshal(answer)
			results = append(results, client.ItemResult{Lease: asked[i], Done: client.Done{Result: result}, Err: err})
		}
		return results, nil
	})
	if stuck, ok := errors.AsType[*client.StuckError](err); ok {
		fmt.Println(stuck.Parked, "parked")
	} else if err != nil {
		log.Fatal(err)
	}
	// Output:
	// the model gets [red green]
	// claims/a done
	// claims/b parked
	// claims/c done
	// 1 parked
}
