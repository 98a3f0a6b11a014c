package client

import (
	"context"
	"iter"

	wirepb "raftboard/transport/pb"
)

// ResultsPage reads one page of Results.
func (b *Board) ResultsPage(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) (*wirepb.ResultsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Results{Results: q}})
	return resp.GetResults(), at, err
}

// Results yields the done items of a pattern with their inputs and results, in the order of their
// keys. It reads page by page, so it may miss an item that is completed or purged meanwhile. An
// error ends the sequence. Queue tells how many items are not done.
func (b *Board) Results(ctx context.Context, pattern string, opts ReadOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return func(yield func(*wirepb.ItemResult, error) bool) {
		for after := ""; ; {
			q := &wirepb.ResultsQuery{Pattern: pattern, Limit: 1000, After: after}
			page, _, err := b.ResultsPage(ctx, q, opts)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, item := range page.GetItems() {
				if !yield(item, nil) {
					return
				}
			}
			if after = page.GetNext(); after == "" {
				return
			}
		}
	}
}
