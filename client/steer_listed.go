package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	boardpb "raftboard/fsm/pb"
)

// An ETag stands for the state of an item: its attempt, whether it has ended, and all that Edit can change. Its text is eight hex digits.
type ETag uint32

func (e ETag) String() string { return fmt.Sprintf("%08x", uint32(e)) }

// ParseETag reads the text of an ETag.
func ParseETag(text string) (ETag, error) {
	n, err := strconv.ParseUint(text, 16, 32)
	if err != nil {
		return 0, fmt.Errorf("%.64q is not an etag", text)
	}
	return ETag(n), nil
}

// Listed is an item that Cancel, Retry or Edit would touch. To change exactly what somebody has approved, list the items in a dry run,
// and pass their etags in [Selection.IfMatch]:
//
//	shown := map[string]client.ETag{}
//	list := func(item client.Listed) { shown[item.Key] = item.ETag }
//	_, err := board.Cancel(ctx, client.Selection{Pattern: "claims/*", DryRun: true, List: list}, client.CancelOptions{})
//	// … ask the user …
//	_, err = board.Cancel(ctx, client.Selection{IfMatch: shown}, client.CancelOptions{})
//
// If a selection has over 1,024 keys, an item may be listed twice: as selected, and with another effect.
type Listed struct {
	Key    string
	ETag   ETag
	Effect boardpb.ListedItem_Effect
}

// withMatchedKeys returns the selection with the keys of IfMatch in the place where the board expects them.
func (s Selection) withMatchedKeys() (Selection, error) {
	if s.IfMatch == nil {
		return s, nil
	}
	if len(s.IfMatch) == 0 || s.Pattern != "" || s.Keys != nil {
		return s, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "if_match",
			Message: "the etags select the items by themselves", Hint: "give at least one, and no pattern or keys beside them"}}
	}
	s.Keys = slices.Sorted(maps.Keys(s.IfMatch))
	if len(s.Keys) == 1 {
		s.Pattern, s.Keys = s.Keys[0], nil
	}
	return s, nil
}

// etagsOf returns the etags for the keys of one command.
func (s Selection) etagsOf(part *boardpb.Selection) (etags []uint32) {
	if etag, isSingle := s.IfMatch[part.Pattern]; isSingle {
		return []uint32{uint32(etag)}
	}
	for _, key := range part.Keys {
		if etag, has := s.IfMatch[key]; has {
			etags = append(etags, uint32(etag))
		}
	}
	return etags
}

// takeStep sends one command of a cancel, retry or edit, and hands the items of its answer to list, which may be nil.
func (b *Board) takeStep(ctx context.Context, cmd *boardpb.Command, list func(Listed)) (*boardpb.Result, error) {
	if list == nil {
		return b.Do(ctx, cmd)
	}
	for {
		res, err := b.Do(WithIdempotencyKey(ctx, ""), &boardpb.Command{Op: cmd.Op})
		// The board does not remember a list, so a dry run whose first answer was lost must run again.
		if err == nil && res.Replayed {
			continue
		}
		for _, item := range res.GetListed() {
			list(Listed{item.Key, ETag(item.Etag), item.Effect})
		}
		return res, err
	}
}

// foreseeOutdated counts the items that a retry of several commands will leave outdated. Each command takes the items of the others
// for outdated too, so it takes the list of a dry run to tell them apart. ok is false if the board's own count has to do.
func (b *Board) foreseeOutdated(ctx context.Context, items Selection, command func(*boardpb.Selection) *boardpb.Command) (_ Steered, ok bool) {
	isLong := len(items.Keys)+len(items.IfMatch) > maxSelectedKeys
	// The counts of a caller's own list agree with that list, which has the repeats too.
	if !isLong || !slices.Contains(items.Statuses, boardpb.ItemStatus_ITEM_STATUS_DONE) || items.List != nil {
		return Steered{}, false
	}
	retried := map[string]bool{}
	var listed []string
	items.DryRun, items.Progress = true, nil
	items.List = func(item Listed) {
		if item.Effect == boardpb.ListedItem_EFFECT_OUTDATED {
			listed = append(listed, item.Key)
		} else {
			retried[item.Key] = true
		}
	}
	// A cluster below feature level 7 lists nothing. The retry itself meets any other error too.
	trial, err := b.steer(ctx, items, command)
	beyondScope := trial.Outdated - min(trial.Outdated, uint64(len(listed)))
	left := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(listed))), func(key string) bool { return retried[key] })
	foreseen := Steered{Changed: trial.Changed, Outdated: beyondScope + uint64(len(left))}
	copy(foreseen.outdatedKeys[:], left)
	return foreseen, err == nil
}

// recountParts corrects the counts of a retry whose IfMatch has taken several commands. One of those may have redone the items of a
// later one, as dependents or sources, and they would then pass for stale.
func (b *Board) recountParts(ctx context.Context, items Selection, total *Steered) error {
	named := uint64(len(items.IfMatch))
	mayOverlap := named > maxSelectedKeys && total.Dependents > 0 && total.Changed < named
	if !mayOverlap || items.DryRun {
		return nil
	}
	found, err := b.ItemsByKey(ctx, slices.Collect(maps.Keys(items.IfMatch)))
	var queued uint64
	for _, item := range found {
		switch item.Status {
		case boardpb.ItemStatus_ITEM_STATUS_DONE, boardpb.ItemStatus_ITEM_STATUS_PARKED, boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		default:
			queued++
		}
	}
	overlap := min(queued-min(queued, total.Changed), total.Dependents)
	total.Changed += overlap
	total.Dependents -= overlap
	return err
}
