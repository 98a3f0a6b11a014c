package check

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// postedItem is what the account of leases keeps of an item, so that it can say by itself which
// items a cancel, a retry or an edit takes.
type postedItem struct {
	slot
	needs           []string
	done, cancelled bool
}

func (it *postedItem) ended() bool { return it.done || it.cancelled }

// selected are the keys that one cancel, retry or edit must have changed.
type selected struct{ keys, dependents []string }

func (s selected) all() []string { return slices.Concat(s.keys, s.dependents) }

func (acc *account) post(s slot, needs []string) {
	if acc.items[s] == nil {
		it := &postedItem{slot: s, needs: needs}
		acc.items[s], acc.posted = it, append(acc.posted, it)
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

// choose lists the items of a selection. Workloads select so few that one step takes them all.
func (acc *account) choose(board string, s *boardpb.Selection, byDefault ...boardpb.ItemStatus) (items []*postedItem, keys []string) {
	statuses := s.GetStatuses()
	if len(statuses) == 0 {
		statuses = byDefault
	}
	named := func(key string) bool { return slices.Contains(s.GetKeys(), key) || matchesAny(key, s.GetPattern()) }
	for _, it := range acc.posted {
		if it.board == board && named(it.key) && slices.Contains(statuses, acc.status(it)) {
			items, keys = append(items, it), append(keys, it.key)
		}
	}
	return items, keys
}

func (acc *account) cancel(board string, o *boardpb.CancelItems) {
	items, keys := acc.choose(board, o.Items,
		boardpb.ItemStatus_ITEM_STATUS_READY, boardpb.ItemStatus_ITEM_STATUS_HELD, boardpb.ItemStatus_ITEM_STATUS_PARKED)
	taken := selected{keys: keys}
	if o.Dependents { // an item that is cancelled already may still have some
		earlier, _ := acc.choose(board, o.Items, boardpb.ItemStatus_ITEM_STATUS_CANCELLED)
		items = append(items, earlier...)
	}
	for i := 0; o.Dependents && i < len(items); i++ {
		for _, it := range acc.posted {
			isDependent := it.board == board && slices.Contains(it.needs, items[i].key)
			if isDependent && !it.ended() && !slices.Contains(items, it) {
				items, taken.dependents = append(items, it), append(taken.dependents, it.key)
			}
		}
	}
	for _, it := range items {
		acc.end(it.slot, causeCancelled)
		it.cancelled, acc.trials.parked[it.slot] = true, false
	}
	acc.selected[placeOf(acc.at)] = taken
}

func (acc *account) retry(board string, o *boardpb.RetryItems) {
	items, keys := acc.choose(board, o.Items, boardpb.ItemStatus_ITEM_STATUS_PARKED)
	for _, it := range items {
		if it.done {
			acc.trials.before[it.slot] = acc.trials.tries[it.slot]
		} else {
			acc.trials.reset(it.slot)
		}
		it.done, it.cancelled = false, false
	}
	acc.selected[placeOf(acc.at)] = selected{keys: keys}
}

func (acc *account) edit(board string, o *boardpb.EditItems) {
	statuses := []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_READY}
	if o.Priority != nil || o.Assignee != nil || o.Value != nil || o.Needs != nil || o.After != nil { // a parked item has no delay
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
