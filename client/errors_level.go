package client

import (
	"context"
	"errors"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// The client does not ask a cluster for its feature level, which can rise at any time, and it has no fallbacks. It uses a feature, and
// a cluster that lacks the feature refuses it with ErrNotActive and advises an upgrade. This file is for nodes that lack a whole query.

// explainUnknownQuery corrects the refusal of a node that does not know a query, and so finds none in the request.
func explainUnknownQuery(req *wirepb.ReadRequest, res *boardpb.Result) {
	if res.Field == "query" && req.Query != nil {
		res.Code, res.Message = boardpb.Code_CODE_NOT_ACTIVE, "this node is older than the client and does not know this query"
		res.Hint = "upgrade the nodes, or use an older client"
	}
}

func isUnknownQuery(err error) bool {
	return errors.Is(err, ErrNotActive) && resultOf(err).Field == "query"
}

func tooOldFor(need string) error {
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Message: need,
		Hint: "upgrade the nodes first, or use an older client"}}
}

// refuseOldNodes returns an error if the nodes are older than release 0.6.0. They would grant a worker its items, and refuse only how
// it ends them, when the work is paid for. The read of waits came with that release, so it serves as the test.
func (b *Board) refuseOldNodes(ctx context.Context) error {
	switch _, _, err := b.Waits(ctx, &wirepb.WaitsQuery{Limit: 1}, ReadOptions{}); {
	case survivable(err): // no node has answered yet
		return err
	case isUnknownQuery(err):
		return tooOldFor("this client needs nodes of release 0.6.0 or later")
	}
	return nil // the first claim meets any other problem too, and explains it better
}
