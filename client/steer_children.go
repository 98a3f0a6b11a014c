package client

import (
	"context"
	"errors"
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/keys/keyset"
	wirepb "raftboard/transport/pb"
)

// The children of an item are the items that its job has posted with the option Child. This file cancels them with
// their parents, and counts those that a cancel leaves behind.

// ChildrenLeftKeys names up to ten of the items that ChildrenLeft counts.
func (s Steered) ChildrenLeftKeys() []string {
	return slices.DeleteFunc(s.childrenLeftKeys[:], func(key string) bool { return key == "" })
}

// cancelSelected cancels the selected items themselves. If the caller wants their children cancelled, it is no error that the items
// are cancelled already.
func (b *Board) cancelSelected(ctx context.Context, items Selection, opts CancelOptions) (Steered, error) {
	if opts.Children && slices.Equal(items.Statuses, []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_CANCELLED}) {
		return Steered{}, nil
	}
	total, err := b.steer(ctx, items, opts.command)
	if opts.Children && errors.Is(err, ErrWrongState) && resultOf(err).Field == boardpb.FieldCancelled {
		return total, nil
	}
	return total, err
}

// cancelChildren cancels the children of cancelled parents, then their children, and so on. A parent is cancelled before
// its children are listed, so its job cannot add one afterwards. It returns the keys of all the children that it has met.
func (b *Board) cancelChildren(ctx context.Context, parents []string, opts CancelOptions, total *Steered) ([]string, error) {
	// The caller's idempotency key is dropped, because a repeat of the call finds other children and so sends other commands.
	ctx = WithIdempotencyKey(ctx, "")
	met := map[string]bool{}
	for len(parents) > 0 {
		rows, err := b.leftBy(ctx, parents)
		if err == nil && len(parents) == 1 && !isPattern(parents[0]) {
			rows, err = b.addCancelledChildren(ctx, rows, parents[0])
		}
		if err != nil {
			return nil, err
		}
		var children []string
		for _, row := range rows {
			if row.Child && !met[row.Key] {
				met[row.Key] = true
				children = append(children, row.Key)
			}
		}
		parents = children
		if len(children) == 0 {
			break
		}
		done, err := b.steer(ctx, Selection{Keys: children}, opts.command)
		total.Children += done.Changed
		total.Dependents += done.Dependents
		total.Held += done.Held
		total.Forbidden += done.Forbidden
		if err != nil {
			return nil, err
		}
	}
	return slices.Collect(maps.Keys(met)), nil
}

// addCancelledChildren adds to rows the children of parent that an earlier call has cancelled, because that call may have stopped
// before it reached the grandchildren.
func (b *Board) addCancelledChildren(ctx context.Context, rows []*wirepb.AwaitedRow, parent string) ([]*wirepb.AwaitedRow, error) {
	got, _, err := b.Get(ctx, parent, ReadOptions{})
	if errors.Is(err, ErrNotFound) {
		return rows, nil
	} else if !got.GetLease().GetCancelled() {
		return rows, err
	}
	children, err := b.listAwaited(ctx, wirepb.WaitsQuery_LIST_CHILDREN, parent)
	return append(rows, slices.DeleteFunc(children, func(row *wirepb.AwaitedRow) bool { return row.Status != "cancelled" })...), err
}

// countChildrenLeft records in total what the cancelled parents leave behind. It returns no error, because the cancel itself has
// succeeded. A failure only sets ChildrenUnknown.
func (b *Board) countChildrenLeft(ctx context.Context, parents []string, total *Steered) {
	rows, err := b.leftBy(ctx, parents)
	left := map[string]bool{}
	for _, row := range rows {
		left[row.Key] = true
	}
	total.ChildrenLeft, total.ChildrenUnknown = uint64(len(left)), err != nil
	copy(total.childrenLeftKeys[:], slices.Sorted(maps.Keys(left)))
}

// leftBy lists the unfinished items that cancelled parents leave behind: their children, and the items that they waited for. Parents
// that are not cancelled are ignored. The parents are keys, but the first may be a pattern.
func (b *Board) leftBy(ctx context.Context, parents []string) ([]*wirepb.AwaitedRow, error) {
	switch len(parents) {
	case 0:
		return nil, nil
	case 1:
		return b.listAwaited(ctx, wirepb.WaitsQuery_LIST_LEFT, parents[0])
	}
	// There may be thousands of parents, so one listing for the whole board is filtered, instead of a read for each.
	rows, err := b.listAwaited(ctx, wirepb.WaitsQuery_LIST_LEFT, "**")
	sorted := slices.Sorted(slices.Values(parents))
	return slices.DeleteFunc(rows, func(row *wirepb.AwaitedRow) bool {
		_, named := slices.BinarySearch(sorted, row.Parent)
		isWanted := row.Parent != "" && (named || keyset.Match(parents[0], row.Parent))
		return !isWanted
	}), err
}

// listAwaited reads the unfinished items of a list, without their values.
func (b *Board) listAwaited(ctx context.Context, list wirepb.WaitsQuery_List, key string) (rows []*wirepb.AwaitedRow, _ error) {
	for after := ""; ; {
		page, _, err := b.Waits(ctx, &wirepb.WaitsQuery{List: list, Key: key, After: after, WithoutValues: true, WithoutDone: true}, ReadOptions{})
		rows, after = append(rows, page.GetItems()...), page.GetNext()
		if after == "" {
			return rows, err
		}
	}
}
