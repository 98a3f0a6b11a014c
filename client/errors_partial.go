package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// ErrPartial says that PostAll, Cancel, Retry or Edit went through all its items, and had to leave some as they were. The others are
// changed, and the call's first result counts both. From [Board.Results], it says that some items are not done.
var ErrPartial = errors.New("some of the items were left as they were")

// AllowPartial is for a caller to whom a part is enough, or who reports the rest itself. It takes what a call has returned, and
// drops [ErrPartial].
func AllowPartial[T Posted | Steered](total T, err error) (T, error) {
	if errors.Is(err, ErrPartial) {
		return total, nil
	}
	return total, err
}

// refuseIfDifferent returns an error if items of the list were on the board with other values.
func (p Posted) refuseIfDifferent(item func(index int) (*boardpb.Item, error)) error {
	if p.Different == 0 {
		return nil
	}
	first, err := item(p.FirstDifferent)
	if err != nil {
		return err
	}
	return &Error{cause: ErrPartial, Result: &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Key: first.Key,
		Message: fmt.Sprintf("%s is on the board with another input, which stays (%d such in all); %d other items were posted", first.Key, p.Different, p.New),
		Hint:    "use a new key, or edit the item"}}
}

// UnknownKeys names up to ten of the keys that Unknown counts.
func (s Steered) UnknownKeys() []string {
	return slices.DeleteFunc(s.unknownKeys[:], func(key string) bool { return key == "" })
}

// refuseIfPartial ends a cancel, retry or edit that has gone through its selection. held counts the items that were left alone
// because they are held.
func (b *Board) refuseIfPartial(ctx context.Context, items Selection, total Steered, held uint64) (Steered, error) {
	if items.DryRun {
		return total, nil
	}
	unknown, err := b.noItems(ctx, items.Keys, total.Changed)
	if err != nil {
		return total, uncheckedKeys(total, err)
	}
	total.Unknown = uint64(len(unknown))
	named := uint64(len(items.IfMatch))
	total.Stale = named - min(named, total.Changed+total.Forbidden+total.Skipped+held)
	copy(total.unknownKeys[:], unknown)
	var reasons []string
	left := uint64(0)
	note := func(count uint64, why string) {
		if count > 0 {
			left += count
			reasons = append(reasons, why)
		}
	}
	note(total.Forbidden, "only their poster, an orchestrator or an operator may change them, with a token that covers them")
	note(total.Unknown, fmt.Sprintf("there are no such items as %.200q", unknown[:min(len(unknown), 3)]))
	note(total.Stale, "they have changed since they were listed, so list them again")
	note(total.Skipped, "they have lost their input or a prerequisite, would wait for themselves, or exceed max_rounds")
	note(held, "they are held, so edit them once their attempts end")
	if left == 0 {
		return total, nil
	}
	return total, &Error{cause: ErrPartial, Result: &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Field: "left_alone",
		Message: fmt.Sprintf("%d of the selected items were changed, and %d were left alone", total.Changed, left), Hint: strings.Join(reasons, "; ")}}
}

// noItems returns those of the keys that are no items. The board passes over such a key unless it stands alone.
func (b *Board) noItems(ctx context.Context, keys []string, changed uint64) ([]string, error) {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	if len(keys) < 2 || changed >= uint64(len(keys)) {
		return nil, nil
	}
	found, err := b.ItemsByKey(ctx, keys)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(keys, func(key string) bool { return found[key] != nil }), nil
}

// uncheckedKeys is the error of a call that has made its changes, but cannot tell whether its other keys are mistyped. The read's own
// error would say that nothing was done.
func uncheckedKeys(total Steered, read error) error {
	return &Error{cause: read, Result: &boardpb.Result{Code: cmp.Or(CodeOf(read), boardpb.Code_CODE_UNAVAILABLE), Proposed: boardpb.Proposed_PROPOSED_UNKNOWN,
		Message: fmt.Sprintf("%d of the selected items were changed, but the other keys could not be looked up: %v", total.Changed, read),
		Hint:    "check that those keys are items"}}
}
