package client

import (
	"context"
	"maps"
	"slices"

	wirepb "raftboard/transport/pb"
)

// The children of an item are the items that its job has posted with the option Child. This file counts those
// that a cancel leaves behind.

// ChildrenLeftKeys names up to ten of the items that ChildrenLeft counts.
func (s Steered) ChildrenLeftKeys() []string {
	return slices.DeleteFunc(s.childrenLeftKeys[:], func(key string) bool { return key == "" })
}

// countChildrenLeft records in total what the cancelled parents leave behind. It returns no error, because the cancel itself has
// succeeded. A failure only sets ChildrenUnknown.
func (b *Board) countChildrenLeft(ctx context.Context, parents Selection, total *Steered) {
	rows, err := b.leftBy(ctx, parents)
	left := map[string]bool{}
	for _, row := range rows {
		left[row.Key] = true
	}
	total.ChildrenLeft, total.ChildrenUnknown = uint64(len(left)), err != nil
	copy(total.childrenLeftKeys[:], slices.Sorted(maps.Keys(left)))
}

// keysReadSingly is how many parents are worth a read each. For more, one listing of the whole board is filtered.
const keysReadSingly = 32

// leftBy lists the unfinished items that the cancelled items of a selection leave behind: their children, and the items that they
// waited for.
func (b *Board) leftBy(ctx context.Context, parents Selection) (rows []*wirepb.AwaitedRow, _ error) {
	if parents.Pattern != "" {
		return b.listLeft(ctx, parents.Pattern)
	}
	keys := slices.Sorted(slices.Values(parents.Keys))
	if len(keys) > keysReadSingly {
		rows, err := b.listLeft(ctx, "**")
		return slices.DeleteFunc(rows, func(row *wirepb.AwaitedRow) bool {
			_, named := slices.BinarySearch(keys, row.Parent)
			return !named
		}), err
	}
	for _, key := range keys {
		some, err := b.listLeft(ctx, key)
		if err != nil {
			return nil, err
		}
		rows = append(rows, some...)
	}
	return rows, nil
}

// listLeft reads what the cancelled items of a key or pattern leave behind, without the values.
func (b *Board) listLeft(ctx context.Context, key string) (rows []*wirepb.AwaitedRow, _ error) {
	for after := ""; ; {
		page, _, err := b.Waits(ctx, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_LEFT, Key: key, After: after, WithoutValues: true}, ReadOptions{})
		rows, after = append(rows, page.GetItems()...), page.GetNext()
		if after == "" {
			return rows, err
		}
	}
}
