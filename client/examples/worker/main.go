// Command worker takes items from claims/* until it is told to stop. Each item gives a file's path, and gets its size as the result.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"raftboard/client"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	c, err := client.Dial(client.Config{
		Endpoints: strings.Split(cmp.Or(os.Getenv("RAFTBOARD_ENDPOINTS"), "127.0.0.1:8970"), ","),
		As:        "worker-1",
		OnState:   func(s client.State) { report(s.Endpoint, s.Kind, s.Err) },
	})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()

	// After either signal, Work finishes its current item and closes its session on the board.
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	return c.Board(os.Getenv("RAFTBOARD_BOARD")).Work(ctx, client.WorkOptions{
		Pattern:     "claims/*",
		Duration:    30 * time.Second,
		MaxAttempts: 3,
		OnError:     func(err error) { log.Print(err) },
		OnItem:      func(a client.Attempt) { report(a.Key, a.Outcome, a.Err) },
	}, measure)
}

// measure works on one item. ctx ends when the lease is lost. After an error the item is retried later.
func measure(ctx context.Context, item *client.Lease) (client.Done, error) {
	input, err := item.Input(ctx)
	if err != nil {
		return client.Done{}, err
	}
	var job struct{ File string }
	if err := json.Unmarshal(input, &job); err != nil {
		return client.Done{}, err
	}
	info, err := os.Stat(job.File)
	if err != nil {
		return client.Done{}, err
	}
	return client.Done{Result: fmt.Appendf(nil, `{"bytes":%d}`, info.Size())}, nil
}

func report(subject string, event any, err error) {
	if err != nil {
		event = fmt.Sprintf("%v: %q", event, err)
	}
	log.Println(subject, event)
}
