package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/tools/peerbench/features/faces"
	"raftboard/tools/peerbench/features/input"
)

// author has written what the clients read, because some tools leave out the reader's own values.
const author = "author"

// stage is the board of one row, with the means to fill it.
type stage struct {
	board  *client.Board
	size   int
	source *input.Source
	dir    string // for files; it does not exist yet
}

func (s *stage) createBoard(ctx context.Context, c *client.Client, name string) error {
	s.board = c.Board(name).As(author)
	_, err := c.CreateBoard(ctx, name, &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
		{Pattern: "notes/**", Mode: boardpb.Mode_MODE_SHARED},
		{Pattern: "claims/**", Mode: boardpb.Mode_MODE_LEASED},
	}})
	return err
}

// sideBySide makes many calls at once, so that they share commits.
func sideBySide[T any](things []T, call func(T) error) error {
	var calls errgroup.Group
	calls.SetLimit(128)
	for _, thing := range things {
		calls.Go(func() error { return call(thing) })
	}
	return calls.Wait()
}

// store sets a key below storedPrefix for each record.
func (s *stage) store(ctx context.Context, records []input.Record) error {
	return sideBySide(records, func(record input.Record) error {
		_, err := s.board.Set(ctx, storedPrefix+record.ID, faces.Encode(record), client.SetOptions{})
		return err
	})
}

const storedPrefix = "notes/stored/"

func keysOf(prefix string, records []input.Record) (keys []string) {
	for _, record := range records {
		keys = append(keys, prefix+record.ID)
	}
	return keys
}

func (s *stage) post(ctx context.Context, prefix string, records []input.Record) error {
	var items []*boardpb.Item
	for _, record := range records {
		items = append(items, &boardpb.Item{Key: prefix + record.ID, Value: faces.Encode(record)})
	}
	_, err := s.board.PostAll(ctx, items, client.PostAllOptions{})
	return err
}

// echo completes items in batches. A result is the item's input, or the value that has fired its trigger.
func (s *stage) echo(ctx context.Context, opts client.WorkOptions) error {
	return s.board.WorkBatch(ctx, opts, 256, func(ctx context.Context, batch []*client.Lease) (results []client.ItemResult, _ error) {
		for _, item := range batch {
			result, err := item.Input(ctx)
			var event struct{ Value json.RawMessage }
			if err == nil {
				err = json.Unmarshal(result, &event)
			}
			if event.Value != nil {
				result = event.Value
			}
			results = append(results, client.ItemResult{Lease: item, Done: client.Done{Result: result}, Err: err})
		}
		return results, nil
	})
}

const echoedPrefix = "claims/echoed/"

// keepEchoing completes the items below echoedPrefix until the context ends.
func (s *stage) keepEchoing(ctx context.Context) {
	go func() {
		if err := s.echo(ctx, client.WorkOptions{Pattern: echoedPrefix + "**"}); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "features: the worker has ended, so the turn will time out:", err)
		}
	}()
}
