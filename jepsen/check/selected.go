package check

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// A cancel, a retry or an edit names its items by keys, a pattern and statuses. This file works out which items such a
// command must take, without asking the board. It is part of account, the checker's own record of the leases.

// postedItem is what the account needs to know of an item to tell whether a selection takes it.
type postedItem struct {
	slot            // the item's board and key
	needs           []string
	done, cancelled bool
	parent          *postedItem // whose job has posted it as a child
	toldOf          []string    // the items of the waits whose answers its job has got
}

func (it *postedItem) ended() bool { return it.done || it.cancelled }

// selected are the keys that one cancel, retry or edit must have changed.
type selected struct{ keys, dependents []string }

func (s selected) all() []string { return slices.Concat(s.keys, s.dependents) }

func (acc *account) post(s slot, needs []string) {
	if acc.items[s] == nil {
		it := &postedItem{slot: s, needs: needs}
		acc.items[s] = it
		acc.posted = append(acc.posted, it)
	}
}

// status does not tell ready, delayed and blocked items apart, because no workload selects by these.
func (acc *account) status(it *postedItem) boardpb.ItemStatus {
	switch {
	case it.done:
		return boardpb.ItemStatus_ITEM_STATUS_DONE
	case it.cancelled:
		return boardpb.ItemStatus_ITEM_STATUS_CANCELLED
	case acc.trials.parked[it.slot]:
		return boardpb.ItemStatus_ITEM_STATUS_PARKED
	case acc.live[it.slot] != nil:
		return boardpb.ItemStatus_ITEM_STATUS_HELD
	}
	return boardpb.ItemStatus_ITEM_STATUS_READY
}

// choose lists the items of a selection. It ignores the board's limit on one command, because workloads select so few
// items that one command takes them all.
func (acc *account) choose(board string, s *boardpb.Selection, byDefault ...boardpb.ItemStatus) (items []*postedItem, keys []string) {
	statuses := s.GetStatuses()
	if len(statuses) == 0 {
		statuses = byDefault
	}
	named := func(key string) bool { return slices.Contains(s.GetKeys(), key) || matchesAny(key, s.GetPattern()) }
	for _, it := range acc.posted {
		if it.board == board && named(it.key) && slices.Contains(statuses, acc.status(it)) {
			items = append(items, it)
			keys = append(keys, it.key)
		}
	}
	return items, keys
}

func (acc *account) cancel(board string, o *boardpb.CancelItems) {
	items, keys := acc.choose(board, o.Items,
		boardpb.ItemStatus_ITEM_STATUS_READY, boardpb.ItemStatus_ITEM_STATUS_HELD, boardpb.ItemStatus_ITEM_STATUS_PARKED)
	taken := selected{keys: keys}
	if o.Dependents { // an item that is cancelled already may still have dependents
		earlier, _ := acc.choose(board, o.Items, boardpb.ItemStatus_ITEM_STATUS_CANCELLED)
		items = append(items, earlier...)
	}
	// items grows in this loop, so the dependents of dependents are found too.
	for i := 0; o.Dependents && i < len(items); i++ {
		for _, it := range acc.posted {
			isDependent := it.board == board && slices.Contains(it.needs, items[i].key)
			if isDependent && !it.ended() && !slices.Contains(items, it) {
				items = append(items, it)
				taken.dependents = append(taken.dependents, it.key)
			}
		}
	}
	for _, it := range items {
		acc.cancelOne(it)
	}
	if o.Children {
		acc.cancelDescendants(board, o)
	}
	acc.selected[placeOf(acc.at)] = taken
}

func (acc *account) cancelOne(it *postedItem) {
	acc.end(it.slot, causeCancelled)
	it.cancelled = true
	acc.trials.parked[it.slot] = false
}

func (acc *account) retry(board string, o *boardpb.RetryItems) {
	items, keys := acc.choose(board, o.Items, boardpb.ItemStatus_ITEM_STATUS_PARKED)
	for _, it := range items {
		acc.requeue(it)
	}
	if o.Dependents {
		acc.redoParents(board, keys)
	}
	acc.selected[placeOf(acc.at)] = selected{keys: keys}
}

func (acc *account) requeue(it *postedItem) {
	// A retried done item keeps its count of tries, and only notes how many came before. Any other item starts again from zero.
	if it.done {
		acc.trials.before[it.slot] = acc.trials.tries[it.slot]
	} else {
		acc.trials.reset(it.slot)
	}
	it.done, it.cancelled = false, false
}

func (acc *account) edit(board string, o *boardpb.EditItems) {
	statuses := []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_READY}
	// A parked item has no delay, so an edit takes it only if the edit changes something else.
	if o.Priority != nil || o.Assignee != nil || o.Value != nil || o.Needs != nil || o.After != nil {
		statuses = append(statuses, boardpb.ItemStatus_ITEM_STATUS_PARKED)
	}
	items, keys := acc.choose(board, o.Items, statuses...)
	for _, it := range items {
		if o.Needs != nil {
			it.needs = o.Needs.Keys
		}
	}
	acc.selected[placeOf(acc.at)] = selected{keys: keys}
}
