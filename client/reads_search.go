package client

import (
	"cmp"
	"context"
	"time"

	wirepb "raftboard/transport/pb"
)

// Find ranks what the board holds by some words: appended entries, current values, inputs, results, messages and
// shared files. The snippets are others' text, so quote them before a model reads them.
//
//	found, _, err := board.Find(ctx, &wirepb.FindQuery{Text: "why is there a deadlock?"}, client.ReadOptions{})
//	for _, hit := range found.GetHits() {
//		fmt.Println(hit.Ref, hit.Snippet)
//	}
func (b *Board) Find(ctx context.Context, q *wirepb.FindQuery, opts ReadOptions) (*wirepb.FindAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Find{Find: cmp.Or(q, &wirepb.FindQuery{})}})
	return resp.GetFind(), at, err
}

// isLongRead tells whether a read is a search, which may have to queue at the node, or a read that walks a whole board. Such a read
// gets all its time in one try, because a second try would lose its place in that queue and the work done so far.
func isLongRead(req *wirepb.ReadRequest) bool {
	return req.GetFind() != nil || req.GetView().GetAbout() != "" || req.GetStats().GetRoom()
}

// gatewaySearchTime bounds a long read over HTTP or MCP, whose caller states no timeout. It stays below the minute for which MCP
// hosts and proxies wait.
const gatewaySearchTime = 45 * time.Second

// Search filters keys and items by a substring, status, holder or failure. It returns no values and records no reads, unless the
// query asks for Previews. To rank by words, use [Board.Find].
func (b *Board) Search(ctx context.Context, q *wirepb.SearchQuery, opts ReadOptions) (*wirepb.SearchAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Search{Search: q}})
	return resp.GetSearch(), at, err
}

// Desks lists up to 1,000 desks of the transcript. Pass the answer's Next as after to get more.
func (b *Board) Desks(ctx context.Context, after string, opts ReadOptions) (*wirepb.DesksAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Desks{Desks: &wirepb.DesksQuery{After: after}}})
	return resp.GetDesks(), at, err
}
