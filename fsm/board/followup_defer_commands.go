package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// PutOff answers a command that must come again in a later log entry, or returns nil. Either the board is still changing
// many items, so the statuses that the command reads are out of date. Or the command's work can be large, and this
// entry's work budget is spent. The node that received the command sends it again.
func PutOff(x *state.Txn) *boardpb.Result {
	c := x.Command()
	lacksWorkBudget := x.Budget().Spent() && (changesManyItems(c) || c.GetDelete() != nil)
	if (x.Unsettled() || lacksWorkBudget) && ReadsStatuses(x) {
		return BusyWithItems(x.BoardName())
	}
	return nil
}

// BusyWithItems is the answer to a command that is put off.
func BusyWithItems(board string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_NO, Field: boardpb.FieldJob,
		Message: "board " + board + " is waiting for a change of many items to end", Hint: "nothing was done; repeat the call"}
}

func changesManyItems(c *boardpb.Command) bool {
	switch o := c.Op.(type) {
	case *boardpb.Command_CancelItems, *boardpb.Command_RetryItems, *boardpb.Command_EditItems, *boardpb.Command_Purge,
		*boardpb.Command_Reopen, *boardpb.Command_Unpark, *boardpb.Command_WaitFor, *boardpb.Command_RepeatChildren:
		return true
	case *boardpb.Command_QueueSet:
		return o.QueueSet != nil && o.QueueSet.Open != nil
	case *boardpb.Command_Enqueue:
		return o.Enqueue.GetChildren() || slices.ContainsFunc(o.Enqueue.GetItems(), func(item *boardpb.Item) bool { return len(item.GetNeeds())+len(item.GetAfter()) > 0 })
	}
	return false
}

// ReadsStatuses tells whether the answer to the Txn's command depends on which items are blocked or needed.
// What a holder does with its item never does, unless it waits.
func ReadsStatuses(x *state.Txn) (reads bool) {
	c := x.Command()
	eachOperation(c, func(_ *descriptor, o any) {
		switch o := o.(type) {
		case *boardpb.ClaimNext:
			reads = true
		case *boardpb.WorkBatch:
			reads = !slices.ContainsFunc(o.GetSteps(), func(step *boardpb.WorkStep) bool { return step.GetClaimNext() == nil })
		case *boardpb.Claim:
			reads = reads || slices.ContainsFunc(state.ClaimedKeys(o), func(key string) bool {
				l := x.Lease(key)
				isItemOrAwaited := l.GetPosted() || x.AwaitedByName(key)
				return isItemOrAwaited && (l == nil || !callerOf(x).holds(l))
			})
		case *boardpb.Delete:
			reads = reads || x.Lease(o.GetKey()).GetPosted() || x.Key(o.GetKey()).NewestHeader().GetForClaim() != nil
		}
	})
	return reads || changesManyItems(c)
}
