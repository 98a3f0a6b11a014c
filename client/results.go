package client

import (
	"cmp"
	"context"
	"iter"

	"google.golang.org/protobuf/proto"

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
		for page, err := range b.ResultPages(ctx, &wirepb.ResultsQuery{Pattern: pattern}, opts) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, item := range page.GetItems() {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}

// maxResultsPage is the most items that one read returns.
const maxResultsPage = 1000

// ResultPages yields every page of a query, which can also ask for the items that are not done.
// An error ends the sequence.
func (b *Board) ResultPages(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) iter.Seq2[*wirepb.ResultsAnswer, error] {
	return func(yield func(*wirepb.ResultsAnswer, error) bool) {
		next := proto.CloneOf(q)
		next.Limit = cmp.Or(q.Limit, maxResultsPage)
		for {
			page, _, err := b.ResultsPage(ctx, next, opts)
			if !yield(page, err) || err != nil || page.GetNext() == "" {
				return
			}
			next.After = page.GetNext()
		}
	}
}
