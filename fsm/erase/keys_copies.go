package erase

import (
	"encoding/json"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A trigger's copy cites the version that it was made from. If that was an item's result under another key, and the board has
// dropped it since, nothing but the copy's own item still says whose result it was. This file finds such copies.

// copyIndex is a Board or a Txn.
type copyIndex interface {
	keyStore
	TriggeredBy(item string, each func(key string))
	EntryAt(key string, version uint64) *boardpb.Entry
}

// eachLoneCopy visits the inputs that are copies of an item's lost results.
func eachLoneCopy(b copyIndex, item string, each func(input *boardpb.Entry)) {
	b.TriggeredBy(item, func(key string) {
		header := b.HeaderAt(key, b.Lease(key).GetPostedVersion())
		if !hasText(header) || !header.Triggered || !isLostResult(b, header.Cites[0], item) {
			return
		}
		var event struct{ Key string }
		_ = json.Unmarshal(b.EntryAt(key, header.Version).Value, &event) // a trigger has written it
		if isEventOf(item, header.Cites[0], event.Key) {
			each(header)
		}
	})
}

func isLostResult(b keyStore, cause, item string) bool {
	ref, _ := state.ParseRef(cause)
	return ref.Kind == state.RefKey && ref.Key != item && b.HeaderAt(ref.Key, ref.Number) == nil
}

// isEventOf tells whether an event on a key was the ending of an item, or the write of the result cause. When an item in a chain of
// triggers is removed, the one before it takes its place as the cause, and the copies of the removed one are not its own.
func isEventOf(item, cause, eventKey string) bool {
	return eventKey == item || eventKey == keyOf(cause)
}

// copiedResults lists the lost results of an item of which a trigger still has a copy.
func (e *eraser) copiedResults(item string) (results []state.Ref) {
	add := func(cause string) {
		if ref, _ := state.ParseRef(cause); !slices.Contains(results, ref) && !e.x.IsFlaggedErased(cause) {
			results = append(results, ref)
		}
	}
	eachLoneCopy(e.x, item, func(input *boardpb.Entry) { add(input.Cites[0]) })
	e.x.OwedFor(item, func(f *boardpb.Firing) {
		if isLoneFiring(e.x, f) {
			add(f.Ref)
		}
	})
	return results
}

// isLoneFiring tells whether a firing has a copy of a lost result of the item that is its cause.
func isLoneFiring(b keyStore, f *boardpb.Firing) bool {
	item := f.Lineage.GetCauseItem()
	return item != "" && isLostResult(b, f.Ref, item) && isEventOf(item, f.Ref, f.Key)
}

// eachCopiedResult is copiedResults for a reader, and for all items of a pattern. A result may come twice.
func eachCopiedResult(b *state.Board, p state.Pattern, each func(cause string)) {
	eachKey(b, state.IndexOfCauses, p, func(item string) bool {
		eachLoneCopy(b, item, func(input *boardpb.Entry) { each(input.Cites[0]) })
		return true
	})
	b.Firings(func(f *boardpb.Firing) bool {
		if p.Match(f.Lineage.GetCauseItem()) && isLoneFiring(b, f) {
			each(f.Ref)
		}
		return true
	})
}
