package readmarks

import (
	"context"
	"slices"

	"raftboard/client"
)

// EndedItems returns the keys of those items that have ended, so that nobody will read a message to
// them unless they are retried. Only a warning depends on it, so it leaves out a key that cannot be
// read.
func EndedItems(ctx context.Context, b *client.Board, keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		queue, _, _ := b.Queue(ctx, key, client.ReadOptions{})
		n := queue.GetCounts()
		return n.GetDone()+n.GetParked()+n.GetCancelled() == 0
	})
}
