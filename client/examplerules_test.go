package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// Each new finding becomes an item, whose input describes the event.
func ExampleBoard_AddTrigger() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	added, err := board.AddTrigger(ctx, &boardpb.TriggerAdd{Name: "verify", On: "findings/**", Post: "claims/verify/"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := board.Append(ctx, "findings/db", []byte(`"The pool deadlocks."`), client.AppendOptions{}); err != nil {
		log.Fatal(err)
	}

	opts := client.WorkOptions{Pattern: added.Key, UntilEmpty: true}
	err = board.Work(ctx, opts, func(ctx context.Context, item *client.Lease) (client.Done, error) {
		input, err := item.Input(ctx)
		if err != nil {
			return client.Done{}, err
		}
		var event struct{ Ref, Value string }
		if err := json.Unmarshal(input, &event); err != nil {
			return client.Done{}, client.Permanent(err)
		}
		fmt.Println("checking", event.Ref, event.Value)
		return client.Done{}, nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: checking findings/db@1 The pool deadlocks.
}

// A schedule posts an item at nine each morning.
func ExampleBoard_AddTrigger_schedule() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	daily := &boardpb.Schedule{Cron: "0 9 * * *", Tz: "Europe/Oslo"}
	added, err := board.AddTrigger(ctx, &boardpb.TriggerAdd{Name: "report", Post: "claims/report/", Schedule: daily})
	if err != nil {
		log.Fatal(err)
	}
	list, _, err := board.Triggers(ctx, client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	next, err := time.Parse(time.RFC3339, list.Triggers[0].Next[0])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("the next item of", added.Key, "is due at", next.Format(time.Kitchen))
	// Output: the next item of claims/report/* is due at 9:00AM
}

// A rule holds for all workers together. A later call changes only what it names.
func ExampleBoard_SetQueue() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	if _, err := board.SetQueue(ctx, &boardpb.QueueSet{Pattern: "claims/*", MaxRunning: new(uint32(4))}); err != nil {
		log.Fatal(err)
	}
	if _, err := board.SetQueue(ctx, &boardpb.QueueSet{Pattern: "claims/*", Paused: new(true), Reason: "a deploy"}); err != nil {
		log.Fatal(err)
	}
	list, _, err := board.Rules(ctx, "claims/*", client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for _, row := range list.Rules {
		fmt.Println(row.Rule.Pattern, "runs at most", row.Rule.MaxRunning, "items, and is", row.HoldsBack)
	}
	// Output: claims/* runs at most 4 items, and is paused
}
