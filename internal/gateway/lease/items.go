package lease

import (
	"context"
	"errors"
	"slices"

	"raftboard/client"
	"raftboard/internal/network/inprocess"
	wirepb "raftboard/transport/pb"
)

// KeysPerRead is the most keys that a read of results takes.
const KeysPerRead = 1000

// ItemsByKey reads the items with the given keys. It leaves out a key that is not an item.
func ItemsByKey(ctx context.Context, b *client.Board, keys []string) (map[string]*wirepb.ItemResult, error) {
	found := map[string]*wirepb.ItemResult{}
	read := func(pattern string, keys []string) error {
		for page, err := range b.ResultPages(inprocess.Patient(ctx), &wirepb.ResultsQuery{Pattern: pattern, Keys: keys, Unfinished: true}, client.ReadOptions{}) {
			if err != nil {
				return err
			}
			for _, item := range page.Items {
				found[item.Key] = item
			}
		}
		return nil
	}
	for part := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(keys))), KeysPerRead) {
		err := read("**", part)
		if errors.Is(err, client.ErrForbidden) { // the token reaches only some keys
			for _, key := range part {
				if err = read(key, nil); err != nil {
					break
				}
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// NoItems returns those of the keys of a cancel, retry or edit that are no items. The board passes over such a key unless it stands
// alone. The change has been made by now, so a read that fails finds none.
func NoItems(ctx context.Context, b *client.Board, keys []string, changed uint64) []string {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	if len(keys) < 2 || changed >= uint64(len(keys)) {
		return nil
	}
	found, err := ItemsByKey(ctx, b, keys)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(keys, func(key string) bool { return found[key] != nil })
}
