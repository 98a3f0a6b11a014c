package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"time"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

const (
	citations   = 5 // the most findings that a summary cites
	maxAttempts = 5
)

// verdict is the result of the verifier. A finding without an objection is confirmed.
type verdict struct {
	Ref       string `json:"ref"`
	Objection string `json:"objection,omitempty"`
}

// member plays the role that its first argument names.
func member(ctx context.Context, board *client.Board, args []string) error {
	switch args[0] {
	case "scout":
		return scout(ctx, board, os.DirFS(args[1]), args[2])
	case "gossip":
		return report(ctx, board, passage{quote: args[1], source: args[2]})
	case "verify":
		return board.Work(ctx, client.WorkOptions{Pattern: toVerify + "*", Concurrency: 8, MaxAttempts: maxAttempts, UntilEmpty: true},
			func(ctx context.Context, lease *client.Lease) (client.Done, error) {
				return verify(ctx, os.DirFS(args[1]), lease)
			})
	case "hang": // a verifier that is sure to hold an item when it is killed
		return board.Work(ctx, client.WorkOptions{Pattern: toVerify + "*", Duration: 4 * time.Second},
			func(ctx context.Context, _ *client.Lease) (client.Done, error) {
				<-ctx.Done()
				return client.Done{}, ctx.Err()
			})
	case "write":
		return write(ctx, board, args[1])
	case "repair":
		return board.Work(ctx, client.WorkOptions{Pattern: toRepair + "*", MaxAttempts: maxAttempts, UntilEmpty: true},
			func(ctx context.Context, _ *client.Lease) (client.Done, error) {
				return client.Done{}, write(ctx, board, args[1])
			})
	}
	return fmt.Errorf("no member has the role %q", args[0])
}

// scout reports the share of the passages that belongs to the scout with this number.
// The client applies each append once, even across an election.
func scout(ctx context.Context, board *client.Board, files fs.FS, number string) error {
	passages, _ := survey(files) // the host surveys the same files, and prints which were skipped
	n, err := strconv.Atoi(number)
	for ; err == nil && n < len(passages); n += scouts {
		err = report(ctx, board, passages[n])
	}
	return err
}

func report(ctx context.Context, board *client.Board, p passage) error {
	value, err := json.Marshal(p.quote)
	if err == nil {
		_, err = board.Append(ctx, "findings/quotes", value, client.AppendOptions{Source: p.source})
	}
	return err
}

// verify looks for a finding's quote at the file and line that it gives as its source.
func verify(ctx context.Context, files fs.FS, lease *client.Lease) (done client.Done, err error) {
	// The trigger has put the finding that caused this item into the item's input.
	var cause struct{ Ref, Value, Source string }
	input, err := lease.Input(ctx)
	if err == nil {
		err = json.Unmarshal(input, &cause)
	}
	if err != nil {
		return done, err
	}
	v := verdict{Ref: cause.Ref}
	if objection := check(files, passage{quote: cause.Value, source: cause.Source}); objection != nil {
		v.Objection = objection.Error()
	}
	done.Result, err = json.Marshal(v)
	return done, err
}

// write replaces the summary by the best valid findings. It reads the summary's version before it searches, and writes only if
// that version is still current. So the result of an older search never overwrites that of a newer one.
func write(ctx context.Context, board *client.Board, query string) error {
	old, _, err := board.Get(ctx, summaryKey, client.ReadOptions{})
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return err
	}
	found, _, err := board.Find(ctx, &wirepb.FindQuery{Text: query, Pattern: allFindings, Limit: citations}, client.ReadOptions{})
	if err != nil {
		return err
	}
	var text string
	var cites []string
	for _, hit := range found.GetHits() {
		if hit.GetMark().GetInvalidation() == nil {
			text += fmt.Sprintf("%s (%s)\n", hit.Snippet, hit.Source)
			cites = append(cites, hit.Ref)
		}
	}
	value, err := json.Marshal(text)
	if err == nil {
		_, err = board.Set(ctx, summaryKey, value, client.SetOptions{IfVersion: old.GetEntry().GetVersion(), Cites: cites})
	}
	return err
}
