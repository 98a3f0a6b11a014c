package typed

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"time"

	"raftboard/client"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Item is a piece of work to post.
type Item[T any] struct {
	Key      string
	Input    T
	Needs    []string // items that must be done first
	After    []string // items or patterns that must have ended first, in any way
	Priority *uint32  // from 0, which goes first, to 9; nil is 5
	Delay    time.Duration
	For      string // the only name that can claim or answer it

	// AcceptGaps lets it run even if inputs were removed or invalidated, instead of being parked. Its result is marked incomplete.
	AcceptGaps bool
}

// Post puts one item into the queue, as [PostAll] does.
func Post[T any](ctx context.Context, b *Board, key string, input T) error {
	return PostAll(ctx, b, []Item[T]{{Key: key, Input: input}})
}

// PostTo puts a new item into a queue such as "emails", and returns its key, which sorts by time. Two calls give two items.
// In a job, pass the job's context. If the job runs again, it then gets the keys of its earlier posts, and does not repeat them.
// A post belongs to a [Step] that makes it or has started its goroutine.
// [client.Board.PostTo] has the details, and takes options.
func PostTo[T any](ctx context.Context, b *Board, queue string, input T) (key string, err error) {
	posted, err := postTo(ctx, b, queue, input, &boardpb.Item{}, client.PostToOptions{})
	return posted.GetKey(), err
}

func postTo[T any](ctx context.Context, b *Board, queue string, input T, item *boardpb.Item, opts client.PostToOptions) (*boardpb.Result, error) {
	value, err := encodeValue("the input for "+queue, input)
	if err != nil {
		return nil, err
	}
	item.Value = value
	_, posted, err := b.board.PostTo(ctx, queue, []*boardpb.Item{item}, opts)
	if err != nil {
		return nil, b.explainUndeclared(ctx, err, undeclaredKey(err), asItem)
	}
	return posted, nil
}

// PostAll posts any number of items. It does not change items that already exist, so you can repeat it after an error.
// If an existing item has another input, PostAll posts the rest and returns client.ErrExists.
func PostAll[T any](ctx context.Context, b *Board, items []Item[T]) error {
	return postAll(ctx, b, items, client.PostAllOptions{})
}

func postAll[T any](ctx context.Context, b *Board, items []Item[T], opts client.PostAllOptions) error {
	list, err := encodeItems(items)
	if err != nil {
		return err
	}
	_, err = b.board.PostAll(ctx, list, opts)
	return b.explainUndeclared(ctx, err, undeclaredKey(err), asItem)
}

func encodeItems[T any](items []Item[T]) ([]*boardpb.Item, error) {
	list := make([]*boardpb.Item, len(items))
	for i, item := range items {
		value, err := encodeValue("the input of "+item.Key, item.Input)
		if err != nil {
			return nil, err
		}
		list[i] = &boardpb.Item{Key: item.Key, Value: value, Needs: item.Needs, After: item.After, Priority: item.Priority, DelayMs: item.Delay.Milliseconds(),
			Assignee: item.For, AcceptGaps: item.AcceptGaps}
	}
	return list, nil
}

// Result is what a done item has made.
type Result[T any] struct {
	Key, Ref, Worker string

	Value    T
	Warnings []string // set if the result is incomplete or has a Standing, or was made from doubtful steps

	Incomplete bool   // it was made without some of its input, or from a result that was
	Standing   string // "outdated" or "invalidated"; only ResultsWithOutdated yields such a result

	RepeatedStep string // a step's name that its job used twice, so the value may be wrong; Results also logs that with slog

	// Sums is what all attempts at the item have counted, and RunSums adds its descendants. RunPartial is "limited" if your token is,
	// and "incomplete" if RunSums may be too low for another reason. [WaitFor] sets none of them.
	Sums, RunSums map[string]float64
	RunPartial    string
}

func (r *Result[T]) setSums(item *wirepb.ItemResult) {
	byName := func(counts []*boardpb.Count) map[string]float64 {
		if len(counts) == 0 {
			return nil
		}
		sums := make(map[string]float64, len(counts))
		for _, c := range counts {
			sums[c.Name] = c.Value
		}
		return sums
	}
	r.Sums, r.RunSums, r.RunPartial = byName(item.GetSums()), byName(item.GetRunSums()), item.GetRunPartial()
}

// Results yields the items of a key or pattern, in the order of their keys. If some are not done, outdated or still to come, it yields only
// [client.ErrPartial]. To wait for them first, call b.Client().WaitForQueue. A result that is gone or does not fit T comes with an error,
// after which you may go on.
//
//	for result, err := range typed.Results[int](ctx, board, "claims/*") {
//		if err != nil {
//			return err
//		}
//		fmt.Println(result.Key, result.Value)
//	}
func Results[T any](ctx context.Context, b *Board, pattern string) iter.Seq2[Result[T], error] {
	return decodeResults[T](ctx, b, pattern, b.board.Results(ctx, pattern, client.ReadOptions{}))
}

// ResultsWithOutdated is Results, but also yields the results that are outdated or invalidated.
func ResultsWithOutdated[T any](ctx context.Context, b *Board, pattern string) iter.Seq2[Result[T], error] {
	return decodeResults[T](ctx, b, pattern, b.board.ResultsWithOutdated(ctx, pattern, client.ReadOptions{}))
}

// PartialResults is Results for the items that are done so far. It leaves out the others.
func PartialResults[T any](ctx context.Context, b *Board, pattern string) iter.Seq2[Result[T], error] {
	return decodeResults[T](ctx, b, pattern, b.board.PartialResults(ctx, pattern, client.ReadOptions{}))
}

func decodeResults[T any](ctx context.Context, b *Board, pattern string, items iter.Seq2[*wirepb.ItemResult, error]) iter.Seq2[Result[T], error] {
	return func(yield func(Result[T], error) bool) {
		for item, err := range items {
			notes := &boardpb.InputNotes{Gaps: item.GetGaps()}
			if mark := cmp.Or(item.GetResultMark(), item.GetInputMark()); mark != nil {
				notes.Marks = append(notes.Marks, mark)
			}
			r := Result[T]{Key: item.GetKey(), Ref: item.GetResultRef(), Worker: item.GetWorker(), Warnings: marktext.InputWarnings(notes)}
			r.RepeatedStep, r.Standing, r.Incomplete = item.GetRepeatedStep(), item.GetStanding(), marktext.IsIncomplete(item, item.GetGaps())
			r.setSums(item)
			for _, warning := range marktext.ResultWarnings(item) {
				warning += b.onThisBoard(" with raftboard retry " + r.Key + " --status done --forget-steps")
				r.Warnings = append(r.Warnings, warning)
				slog.Warn("raftboard: "+warning, "item", r.Key)
			}
			switch {
			case err != nil:
				err = b.explainUndeclared(ctx, err, pattern, asItem)
			case item.ResultGone:
				err = fmt.Errorf("%w: the board no longer has the result of %s", client.ErrCompacted, r.Key)
			case item.ResultWithheld:
				err = fmt.Errorf("%w: your credential does not reach the result of %s", client.ErrForbidden, r.Key)
			default:
				r.Value, err = decode[T]("the result of "+r.Key, item.Result)
			}
			if !yield(r, err) {
				return
			}
		}
	}
}
