package client

import (
	"context"
	"fmt"
	"slices"

	"raftboard/client/keynames"
	"raftboard/client/worker/steps"
	"raftboard/fsm/marktext"
	wirepb "raftboard/transport/pb"
)

// Waits reads a page of an item's waits or children, of the items of one wait, or of the questions that jobs wait for.
func (b *Board) Waits(ctx context.Context, q *wirepb.WaitsQuery, opts ReadOptions) (*wirepb.WaitsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Waits{Waits: q}})
	return resp.GetWaits(), at, err
}

// Waited is the outcome of a wait for other items.
type Waited struct {
	// Items has every item once, with its status, input, result, files and who completed it. They are in the order of the
	// keys given, and those of a pattern in the order of their keys.
	Items   []*wirepb.AwaitedRow
	Results map[string][]byte    // of the done items, by key; each is JSON, and null if the item has no result
	Failed  []*wirepb.AwaitedRow // the items that are not done
}

// marksNamed is how many outdated or invalidated results of one wait get a warning of their own.
const marksNamed = 10

// results reads the outcome of a wait that is over.
func (w jobWait) results(ctx context.Context, items []string, partial bool) (*Waited, error) {
	rows, failure, err := w.readRows(ctx)
	if err != nil {
		return nil, fmt.Errorf("the results of the wait %q could not be read: %w", w.name, err)
	}
	got := &Waited{Items: inGivenOrder(rows, items), Results: map[string][]byte{}}
	marks := 0 // how many results are marked as outdated or invalidated
	for _, row := range got.Items {
		switch {
		case row.Unreadable != "":
			return nil, steps.Final(fmt.Errorf("the wait %q cannot use %s: %s", w.name, row.Key, row.Unreadable))
		case row.Status != "done":
			got.Failed = append(got.Failed, row)
		case len(row.Result) == 0:
			got.Results[row.Key] = []byte("null")
		default:
			got.Results[row.Key] = row.Result
		}
		if row.ResultMark != nil {
			marks++
			if marks <= marksNamed {
				w.Warn("the input " + marktext.Sentence(row.ResultMark))
			}
		}
	}
	if marks > marksNamed {
		w.Warn(fmt.Sprintf("the board has such a warning for %d more of the inputs", marks-marksNamed))
	}
	if failure != "" && !partial {
		return got, steps.Final(steps.OfFailedWait(w.name, explained{failure, ErrWaitFailed}))
	}
	return got, nil
}

func (w jobWait) readRows(ctx context.Context) (rows []*wirepb.AwaitedRow, failure string, _ error) {
	for after := ""; ; {
		q := &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ITEMS, Key: w.ref.GetKey(), Generation: w.ref.GetGeneration(), Name: w.name, After: after}
		var page *wirepb.WaitsAnswer
		err := w.insist(ctx, func() (err error) {
			page, _, err = w.loop.b.Waits(ctx, q, ReadOptions{})
			return err
		})
		if err != nil {
			return nil, "", err
		}
		if after == "" { // the first page also describes the wait itself
			if len(page.GetWaits()) == 0 {
				return nil, "", ErrNotFound
			}
			failure = page.Waits[0].Failure
		}
		rows = append(rows, page.Items...)
		if page.Next == "" {
			return rows, failure, nil
		}
		after = page.Next
	}
}

// inGivenOrder sorts rows by the first key or pattern that names each.
func inGivenOrder(rows []*wirepb.AwaitedRow, given []string) []*wirepb.AwaitedRow {
	places := make(map[string]int, len(rows))
	place := func(key string) {
		if places[key] == 0 {
			places[key] = len(places) + 1
		}
	}
	for _, entry := range withoutRepeats(given) {
		place(entry)
		if !isPattern(entry) {
			continue
		}
		for _, row := range rows {
			if keynames.Match(entry, row.Key) {
				place(row.Key)
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b *wirepb.AwaitedRow) int { return places[a.Key] - places[b.Key] })
	return rows
}
