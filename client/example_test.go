package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A claim by hand: derive the context of the work, and cancel it when the work returns.
func ExampleLoop_Claim() {
	ctx, done := context.WithCancel(context.Background())
	defer done() // whatever happens below, the lease is not renewed any longer

	c, _ := client.Dial(client.Config{Strict: true})
	defer c.Close()
	loop, err := c.Board("default").OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	lease, _, err := loop.Claim(ctx, "claims/report", client.ClaimOptions{Duration: time.Minute})
	if err != nil {
		log.Fatal(err) // ErrHeld, ErrDone, ErrNotReady, or a refusal
	}
	if _, err := lease.Complete(ctx, []byte(`"written"`), ""); errors.Is(err, client.ErrStaleLease) {
		log.Print("too slow: another worker has it")
	} else if err != nil {
		log.Fatal(err)
	}
}

// After a conflict, Mutate reads again and tries four times before it gives up.
func ExampleBoard_Mutate() {
	c, _ := client.Dial(client.Config{Strict: true})
	defer c.Close()
	res, err := c.Board("default").Mutate(context.Background(), "draft", func(cur *boardpb.Entry) ([]byte, error) {
		return fmt.Appendf(nil, `{"edits":%d}`, cur.GetVersion()+1), nil
	})
	if errors.Is(err, client.ErrConflict) {
		log.Printf("%s is being fought over: version %d by %s", res.Key, res.Version, res.Author)
	} else if err != nil {
		log.Fatal(err)
	}
}

// A watch heals itself: only what it needs being compacted away ends it.
func ExampleBoard_Watch() {
	ctx := context.Background()
	c, _ := client.Dial(client.Config{Strict: true})
	defer c.Close()
	w, err := c.Board("default").Watch(ctx, client.WatchOptions{Patterns: []string{"results/**"}, Snapshot: true, IncludeValues: true})
	if err != nil {
		log.Fatal(err)
	}
	for {
		m, err := w.Next(ctx)
		if err != nil {
			log.Fatal(err)
		}
		if m.Entry != nil {
			fmt.Println(m.Rev, m.Entry.Key, string(m.Entry.Value))
		}
	}
}

// A host lets a model use the board: what it calls is run, and what comes back is told to it.
func ExampleBoard_UseTool() {
	ctx := context.Background()
	c, _ := client.Dial(client.Config{Strict: true})
	defer c.Close()
	for _, tool := range client.Tools() {
		log.Print("offer the model ", tool.Name, " with ", string(tool.InputSchema))
	}
	seen, err := c.Board("default").UseTool(ctx, "bb_append",
		[]byte(`{"key":"findings/api","content":"port 8970","summary":"the port"}`))
	if err != nil {
		log.Fatal(err) // of the host: the board cannot be reached
	}
	fmt.Println(seen.Text) // for a tool's message: findings/api@1 — the port
}

// Shared files: what another wrote is never overwritten unseen.
func ExampleLoop_CreateFile() {
	ctx := context.Background()
	c, _ := client.Dial(client.Config{Strict: true})
	defer c.Close()
	loop, err := c.Board("default").OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	res, err := loop.CreateFile(ctx, "/shared_memory/plan.md", "1. measure\n", client.FileOptions{})
	if errors.Is(err, client.ErrNotSeen) {
		res, err = loop.ViewFile(ctx, "/shared_memory/plan.md") // and now it may be replaced, if it still fits
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(res.File.Text) // for a tool's message; it ends with what others changed
}

// A conversation: say something, and show an agent what is new to it.
func ExampleLoop_CommitDelta() {
	ctx := context.Background()
	c, _ := client.Dial(client.Config{Strict: true})
	defer c.Close()
	loop, err := c.Board("default").OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	_, err = loop.Say(ctx, &boardpb.Post{Content: "!propose #cache put one before it", Under: &boardpb.Post_NoParent{NoParent: true}})
	if err != nil {
		log.Fatal(err)
	}
	news, _, err := c.Board("default").Delta(ctx, &wirepb.DeltaQuery{Text: true}, client.ReadOptions{})
	if err != nil {
		log.Fatal(err) // ErrNotInitialized: Project the conversation first, and commit the token of that
	}
	fmt.Println(news.Text) // for a user's or a tool's message, between fence tags
	if news.Token != "" {
		if _, err := loop.CommitDelta(ctx, news.Token); err != nil { // the agent has it: it is not shown again
			log.Fatal(err)
		}
	}
}
