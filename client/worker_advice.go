package client

import (
	"cmp"
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// Advice asks what a worker should claim, whether it is finished, and what it should tell its user. [Board.Work] does so by itself.
func (b *Board) Advice(ctx context.Context, q *wirepb.AdviceQuery) (*wirepb.AdviceAnswer, Read, error) {
	q = proto.CloneOf(q)
	q.UnderItem = cmp.Or(q.UnderItem, b.itemIn(ctx, jobKey{}), b.itemIn(ctx, underItemKey{}))
	resp, at, err := b.read(ctx, ReadOptions{}, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Advice{Advice: q}})
	if q.Ask == wirepb.AdviceQuery_ASK_START && errors.Is(err, ErrNotFound) { // the worker's first write may create the board
		return advice.Worker{AdviceQuery: q, Board: b.name}.Start(nil), at, nil
	}
	correctCounts(resp.GetAdvice().GetQueue())
	return resp.GetAdvice(), at, err
}
