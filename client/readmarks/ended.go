package readmarks

import (
	"context"
	"slices"

	"raftboard/client"
)

// EndedItems returns the keys of those items that are done, parked or cancelled. Nobody will read a message to such an item unless
// it is retried. Only a warning depends on the result, so a key that cannot be read is left out.
func EndedItems(ctx context.Context, b *client.Board, keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		queue, _, _ := b.Queue(ctx, key, client.ReadOptions{})
		n := queue.GetCounts()
		return n.GetDone()+n.GetParked()+n.GetCancelled() == 0
	})
}
