package client

import (
	"context"
	"slices"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// WithOnWait makes a claim call notify before it begins to wait. notify gets the answer that says what is in the claim's way. The
// context is for one wait: a claim that is repeated with it, for example in a new loop, continues that wait and does not call notify
// again. [Loop.Step] also calls notify, with the first refusal after which it waits and tries again.
func WithOnWait(ctx context.Context, notify func(inTheWay *boardpb.Result)) context.Context {
	return context.WithValue(ctx, waitKey, &awaited{notify: notify})
}

// awaited remembers why a claim began to wait.
type awaited struct {
	notify func(*boardpb.Result)
	first  atomic.Pointer[boardpb.Result]
}

func awaitedIn(ctx context.Context) *awaited {
	if a, ok := ctx.Value(waitKey).(*awaited); ok {
		return a
	}
	return &awaited{}
}

func (a *awaited) begin(inTheWay *boardpb.Result) {
	if a.first.CompareAndSwap(nil, inTheWay) && a.notify != nil {
		a.notify(inTheWay)
	}
}

// unlessDeleted returns ans, unless the claim waited for a blocked item and that item was deleted meanwhile. The board may then
// grant the bare key, as if it were a lock. unlessDeleted gives that grant back and refuses the claim. The board refuses such a
// claim by itself only if the claim waits on the board instead of polling.
func (a *awaited) unlessDeleted(ctx context.Context, ans answer) answer {
	first, res := a.first.Load(), ans.result
	key := first.GetKey()
	hasNoItem := func(r *boardpb.Result) bool { return r.GetKey() == key && r.GetVersion() == 0 && !r.GetValueGone() }
	grantedAfterBlock := first.GetField() == "blocked" && res.GetOutcome() == boardpb.Outcome_OUTCOME_OK
	itemIsGone := grantedAfterBlock && (hasNoItem(res) || slices.ContainsFunc(res.Results, hasNoItem))
	if !itemIsGone {
		return ans
	}
	for i, lease := range ans.leases {
		if res.Renewed || len(res.Results) > 0 && res.Results[i].Renewed {
			continue // the loop held it before
		}
		if _, err := lease.GiveBack(ctx); err != nil {
			lease.LetGo()
		}
	}
	return answer{result: hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key, Field: "awaited", Rev: res.Rev,
		Message: key + " was deleted while this claim waited for it; nothing was claimed"},
		hint.New("take other work, or see who deleted it: {history $key}", key))}
}
