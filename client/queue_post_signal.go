package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
)

// Signal posts an item that is done at once, with value as its result. No worker runs it, and no queue rule holds it back.
// A job gets it by waiting for its key with a timeout, whether the signal comes before or during that wait.
//
// The same signal again changes nothing. Another value is a conflict, as is the key of other work or of a question.
func (b *Board) Signal(ctx context.Context, key string, value []byte) (*boardpb.Result, error) {
	return b.Enqueue(ctx, &boardpb.Enqueue{Items: []*boardpb.Item{{Key: key, Value: value, Signal: true}}})
}
