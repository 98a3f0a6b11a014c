package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Each tool has what a model's API asks for: a name, a description and a JSON Schema of its input.
func ExampleBoard_Tools() {
	board, cleanUp := newBoard()
	defer cleanUp()

	tools, err := board.Tools(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, tool := range tools {
		if tool.Name == "bb_append" {
			var schema struct{ Required []string }
			if err := json.Unmarshal(tool.InputSchema, &schema); err != nil {
				log.Fatal(err)
			}
			fmt.Println(tool.Name, "needs", schema.Required)
		}
	}
	// Output: bb_append needs [key content summary]
}

// A host offers the tools to its model, runs the model's calls, and passes the answers back.
func ExampleLoop_UseTool() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	tools, err := board.Tools(ctx) // each has a name, a description and a JSON Schema
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("first tool:", tools[0].Name)

	loop, err := board.OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	answer, err := loop.UseTool(ctx, "bb_append", []byte(`{"key":"findings/api","content":"port 8970","summary":"the port"}`))
	if err != nil {
		log.Fatal(err) // the host's problem, such as an outage; a refusal is an answer for the model
	}
	fmt.Println(answer.Outcome, answer.Ref) // the model gets answer.Text
	// Output:
	// first tool: bb_list
	// ok findings/api@1
}

// A phase can be completed once the phases that it depends on are.
func ExampleBoard_WritePhase() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	_, err := board.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"}, &boardpb.PhaseSpec{Id: "write", Dependencies: []string{"research"}})
	if err != nil {
		log.Fatal(err)
	}

	for _, phase := range []string{"write", "research", "write"} {
		write := &boardpb.PhaseWrite{Phase: phase, Patch: []byte(`{"pages":3}`), VersionRead: new(uint64(0)), Complete: true}
		switch res, err := board.WritePhase(ctx, write); {
		case errors.Is(err, client.ErrNotReady):
			fmt.Println(phase, "needs", res.Missing)
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println(phase, "is completed")
		}
	}
	// Output:
	// write needs [research]
	// research is completed
	// write is completed
}

// Nobody can overwrite a shared file without having seen its current version.
func ExampleLoop_CreateFile() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	const plan = "/shared_memory/plan.md"
	if _, err := board.As("bob").CreateFile(ctx, plan, "1. measure\n", client.FileOptions{}); err != nil {
		log.Fatal(err)
	}

	loop, err := board.OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := loop.CreateFile(ctx, plan, "1. tune\n", client.FileOptions{}); errors.Is(err, client.ErrNotSeen) {
		fmt.Println("bob's plan is unseen")
	}
	if _, err := loop.ViewFile(ctx, plan); err != nil { // its Result has the text in File.Text
		log.Fatal(err)
	}
	if _, err := loop.CreateFile(ctx, plan, "1. measure\n2. tune\n", client.FileOptions{}); err != nil {
		log.Fatal(err)
	}
	fmt.Println("the plan is replaced")
	// Output:
	// bob's plan is unseen
	// the plan is replaced
}

// A message either begins a thread, or names the message that it answers.
func ExampleLoop_Say() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	loop, err := board.OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}

	first, err := loop.Say(ctx, &boardpb.Post{Content: "The API is slow.", Under: &boardpb.Post_NoParent{NoParent: true}})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := loop.Say(ctx, &boardpb.Post{Content: "A cache would help.", Under: &boardpb.Post_Parent{Parent: first.Version}}); err != nil {
		log.Fatal(err)
	}
	said, _, err := board.Project(ctx, &wirepb.ProjectQuery{}, client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for _, row := range said.Rows {
		fmt.Println(row.Message.Sequence, row.Message.Content)
	}
	// Output:
	// 1 The API is slow.
	// 2 A cache would help.
}

// An agent reads a conversation once in full, and from then on only what is new. The delta repeats
// until the agent commits it.
func ExampleLoop_CommitDelta() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	loop, err := board.OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	say := func(text string) {
		if _, err := board.As("bob").Say(ctx, &boardpb.Post{Content: text, Under: &boardpb.Post_NoParent{NoParent: true}}); err != nil {
			log.Fatal(err)
		}
	}

	say("The API is slow.")
	whole, _, err := board.Project(ctx, &wirepb.ProjectQuery{Text: true}, client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := loop.CommitDelta(ctx, whole.Token); err != nil {
		log.Fatal(err)
	}

	say("Put a cache before it.")
	news, _, err := board.Delta(ctx, &wirepb.DeltaQuery{Text: true}, client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("old message:", strings.Contains(news.Text, "slow"), "new message:", strings.Contains(news.Text, "cache"))
	if _, err := loop.CommitDelta(ctx, news.Token); err != nil {
		log.Fatal(err)
	}
	// Output: old message: false new message: true
}
