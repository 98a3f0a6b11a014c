package client_test

import (
	"bytes"
	"context"
	"log"
	"os"
	"path/filepath"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// A file travels with an item to its worker, and another comes back with the result.
func ExampleBoard_Upload() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx, quiet := context.Background(), client.TransferOptions{}

	text := strings.NewReader("a long paper\n")
	paper, err := board.Upload(ctx, "paper.txt", text, text.Size(), quiet)
	if err != nil {
		log.Fatal(err)
	}
	items := []*boardpb.Item{{Key: "claims/a", Value: []byte(`"shout"`), Attachments: []*boardpb.Attachment{paper}}}
	if _, err := board.PostAll(ctx, items, client.PostAllOptions{}); err != nil {
		log.Fatal(err)
	}

	opts := client.WorkOptions{Pattern: "claims/*", MaxAttempts: 3, UntilEmpty: true, FinishesKept: true}
	err = board.Work(ctx, opts, func(ctx context.Context, item *client.Lease) (done client.Done, err error) {
		if done, found, err := item.UploadKept(ctx, client.KeepOptions{}); found {
			return done, err // an earlier attempt did the work, and could not store its files
		}
		dir, err := os.MkdirTemp("", "job-")
		if err != nil {
			return done, err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		if err := item.Download(ctx, dir, quiet); err != nil {
			return done, err // if the store is down, this uses no attempt
		}
		path := filepath.Join(dir, "paper.txt")
		input, err := os.ReadFile(path)
		if err != nil {
			return done, err
		}
		if err := os.WriteFile(path, bytes.ToUpper(input), 0o600); err != nil {
			return done, err
		}
		return item.UploadResult(ctx, done, dir, client.KeepOptions{})
	})
	if err != nil {
		log.Fatal(err)
	}

	for item, err := range board.Results(ctx, "claims/*", client.ReadOptions{}) {
		if err == nil {
			_, err = board.Download(ctx, item.ResultRef, item.Attachments[0].Name, os.Stdout, quiet)
		}
		if err != nil {
			log.Fatal(err)
		}
	}
	// Output: A LONG PAPER
}
