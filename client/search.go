package client

import (
	"context"

	wirepb "raftboard/transport/pb"
)

// Search finds keys and items by text, status, holder or failure. It returns no values and records no reads, unless the
// query asks for Previews. A node before 0.3.0 refuses Previews and Failure.
func (b *Board) Search(ctx context.Context, q *wirepb.SearchQuery, opts ReadOptions) (*wirepb.SearchAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Search{Search: q}})
	return resp.GetSearch(), at, err
}

// Desks lists up to 1,000 desks of the transcript. Pass the answer's Next as after to get more.
func (b *Board) Desks(ctx context.Context, after string, opts ReadOptions) (*wirepb.DesksAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Desks{Desks: &wirepb.DesksQuery{After: after}}})
	return resp.GetDesks(), at, err
}
