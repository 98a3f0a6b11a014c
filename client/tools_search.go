package client

import (
	"cmp"
	"context"
	"strings"

	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// defaultHits keeps the answer of bb_search near 3 KB, so that a model can afford a second try.
const defaultHits = 5

type searchInput struct {
	Query, In     string
	Limit, Offset uint32
}

// refusesPattern tells whether the board has no namespace for a pattern, or the caller may not read it.
func refusesPattern(err error) bool {
	code := CodeOf(err)
	return code == boardpb.Code_CODE_UNDECLARED_NAMESPACE || code == boardpb.Code_CODE_FORBIDDEN
}

// bbSearch is the tool bb_search.
func bbSearch(ctx context.Context, box toolbox, in searchInput) (*Observation, error) {
	q := &wirepb.FindQuery{Text: in.Query, Pattern: in.In, Limit: cmp.Or(in.Limit, defaultHits), Offset: in.Offset}
	if strings.HasSuffix(q.Pattern, "/") {
		q.Pattern += "**"
	}
	found, _, err := box.b.Find(ctx, q, box.reading())
	// A model writes "findings" when it means all keys below findings/, because that works in bb_list. So if a plain name matches
	// nothing, search below it.
	noSuchKey := err == nil && found.GetSearched() == 0 || refusesPattern(err)
	if noSuchKey && q.Pattern != "" && !strings.Contains(q.Pattern, "*") {
		q.Pattern += "/**"
		below, _, failed := box.b.Find(ctx, q, box.reading())
		if !refusesPattern(failed) {
			found, err = below, failed
		}
	}
	if err != nil {
		return nil, err
	}
	return &Observation{Outcome: "ok", Text: modeltext.Hits(q, found)}, nil
}
