package client

import (
	"context"
	"errors"
	"slices"

	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// KeysPerRead is the most keys that a read of results takes.
const KeysPerRead = 1000

// ItemsByKey reads the items with the given keys. It leaves out a key that is not an item.
func (b *Board) ItemsByKey(ctx context.Context, keys []string) (map[string]*wirepb.ItemResult, error) {
	found := map[string]*wirepb.ItemResult{}
	read := func(pattern string, keys []string) error {
		for page, err := range b.ResultPages(inprocess.Patient(ctx), &wirepb.ResultsQuery{Pattern: pattern, Keys: keys, Unfinished: true}, ReadOptions{}) {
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
		if errors.Is(err, ErrForbidden) { // the token reaches only some keys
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
