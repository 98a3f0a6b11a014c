package client

import (
	"context"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// DeletedMeanwhile compares two answers to the same claim. If the first says that an item is blocked, and
// the second grants its key without an item, it returns the refusal that the caller should get after giving
// the grant back. Otherwise it returns nil. Loop.Claim does this by itself; it is for callers of Loop.Do.
//
// The board refuses such a claim only while it waits there, and only from feature level 3 on.
func DeletedMeanwhile(first, second *boardpb.Result) *boardpb.Result {
	key := first.GetKey()
	asLock := func(r *boardpb.Result) bool { return r.GetKey() == key && r.GetVersion() == 0 && !r.GetValueGone() }
	if first.GetField() != "blocked" || second.GetOutcome() != boardpb.Outcome_OUTCOME_OK || !asLock(second) && !slices.ContainsFunc(second.Results, asLock) {
		return nil
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key, Field: "awaited", Rev: second.Rev,
		Message: key + " was deleted while this claim waited for it; nothing was claimed",
		Hint:    "take other work, or see who deleted it: raftboard history " + key}
}

// unlessDeleted gives back a grant that DeletedMeanwhile refuses.
func unlessDeleted(ctx context.Context, first *boardpb.Result, ans answer) answer {
	refused := DeletedMeanwhile(first, ans.result)
	if refused == nil {
		return ans
	}
	for i, lease := range ans.leases {
		if ans.result.Renewed || len(ans.result.Results) > 0 && ans.result.Results[i].Renewed {
			continue // the loop held it before
		}
		if _, err := lease.GiveBack(ctx); err != nil {
			lease.LetGo()
		}
	}
	return answer{result: refused}
}
