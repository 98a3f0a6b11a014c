package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// PutOff answers a command that must come again in a later log entry, or returns nil. The node that received the command
// then sends it again. There are two reasons for that. The board may still be changing many items (it is "unsettled"), so
// that the statuses which the command reads are out of date. Or the command's work can be large, and this entry's work
// budget is spent.
func PutOff(x *state.Txn) *boardpb.Result {
	c := x.Command()
	lacksWorkBudget := x.Budget().Spent() && (changesManyItems(c) || c.GetDelete() != nil)
	if (x.Unsettled() || lacksWorkBudget) && ReadsStatuses(x) {
		return BusyWithItems(x.BoardName())
	}
	return putOffErasure(x)
}

// BusyWithItems is the answer to a command that is put off.
func BusyWithItems(board string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_NO, Field: boardpb.FieldJob,
		Message: "board " + board + " is waiting for a change of many items to end", Hint: "nothing was done; repeat the call"}
}

func changesManyItems(c *boardpb.Command) bool {
	switch o := c.Op.(type) {
	case *boardpb.Command_CancelItems, *boardpb.Command_RetryItems, *boardpb.Command_EditItems, *boardpb.Command_Purge,
		*boardpb.Command_Reopen, *boardpb.Command_Unpark, *boardpb.Command_WaitFor, *boardpb.Command_RepeatChildren, *boardpb.Command_Erase:
		return true
	case *boardpb.Command_QueueSet:
		return o.QueueSet != nil && o.QueueSet.Open != nil
	case *boardpb.Command_Enqueue:
		return o.Enqueue.GetChildren() || slices.ContainsFunc(o.Enqueue.GetItems(), func(item *boardpb.Item) bool { return len(item.GetNeeds())+len(item.GetAfter()) > 0 })
	}
	return false
}

// ReadsStatuses tells whether the answer to the Txn's command depends on which items are blocked or needed. A holder's
// commands about its own item never depend on that, except for a delete, a wait for other items, and the commands that post or
// repeat its children.
func ReadsStatuses(x *state.Txn) (reads bool) {
	c := x.Command()
	eachOperation(c, func(_ *descriptor, o any) {
		switch o := o.(type) {
		case *boardpb.ClaimNext:
			reads = true
		case *boardpb.WorkBatch: // only a batch that consists of nothing but claims
			reads = !slices.ContainsFunc(o.GetSteps(), func(step *boardpb.WorkStep) bool { return step.GetClaimNext() == nil })
		case *boardpb.Claim: // unless it only renews the caller's leases, or takes keys that are no items and that nobody waits for
			reads = reads || slices.ContainsFunc(state.ClaimedKeys(o), func(key string) bool {
				l := x.Lease(key)
				isItemOrAwaited := l.GetPosted() || x.AwaitedByName(key)
				return isItemOrAwaited && (l == nil || !callerOf(x).holds(l))
			})
		case *boardpb.QueueSet: // a rule has room for only one change that is on its way to the groups
			reads = x.ChangesGroups(o.GetPattern())
		case *boardpb.Delete: // of an item, or of a key that holds the partial work of an item
			reads = reads || x.Lease(o.GetKey()).GetPosted() || x.Key(o.GetKey()).NewestHeader().GetForClaim() != nil
		}
	})
	return reads || changesManyItems(c)
}
