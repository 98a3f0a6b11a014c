package check

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// A retry with dependents also redoes the jobs that have waited for the selected items, and a cancel with children also takes
// their descendants. Both end leases that the command does not name. This file is the part of account that knows which.

// redoParents follows a retry with dependents of these keys. It knows only waits that list their keys.
func (acc *account) redoParents(board string, keys []string) {
	isRetried := func(key string) bool { return slices.Contains(keys, key) }
	for _, it := range acc.posted {
		if it.board == board && !it.cancelled && slices.ContainsFunc(it.toldOf, isRetried) {
			acc.end(it.slot, causeRedone)
			acc.requeue(it)
			it.toldOf = nil
		}
	}
}

// cancelDescendants follows a step of a cancel with children of one key. The board takes the later steps by itself, and a trace
// does not show when. So until the caller hears of the last one, a descendant's lease may or may not have ended.
func (acc *account) cancelDescendants(board string, o *boardpb.CancelItems) {
	root, isLastStep := acc.items[slot{board, o.Items.GetPattern()}], acc.at.Result.Key == ""
	for _, it := range acc.posted {
		switch {
		case it.ended() || !it.descendsFrom(root):
		case isLastStep:
			acc.cancelOne(it)
		case acc.live[it.slot] != nil:
			acc.live[it.slot].mayBeCancelled = true
		}
	}
}

func (it *postedItem) descendsFrom(root *postedItem) bool {
	return it.parent != nil && (it.parent == root || it.parent.descendsFrom(root))
}
