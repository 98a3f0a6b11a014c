package httpapi

import (
	"context"

	"raftboard/client"
	"raftboard/client/jsonform"
)

func acceptItems(q *request, in *struct {
	steeredItems
	Reason string `json:"reason" doc:"Why the items are good enough."`
}) (jsonform.Object, error) {
	return in.steer(q, in, func(ctx context.Context, items client.Selection) (client.Steered, error) {
		return q.board.Accept(ctx, items, in.Reason)
	})
}
