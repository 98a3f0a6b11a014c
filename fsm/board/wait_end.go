package board

import (
	"fmt"
	"slices"
	"strconv"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file ends waiting requests that were not served: because their time is up, or because their loop, their item or
// their namespace has gone.

// expireWait ends a wait whose time is up. A wait is for files (w.Files), a lock (w.Lock), any item of a pattern (w.Next), or
// keys by name (w.Claim).
func expireWait(x *state.Txn, id string) {
	number, _ := strconv.ParseUint(id, 10, 64)
	w := x.Wait(number)
	if w == nil || !x.WaitIsOver(w) {
		return
	}
	if w.Files != nil {
		Conclude(x, w, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Field: WokenTimeout, File: &boardpb.FileAnswer{Woken: true}})
		return
	}
	if w.Lock != nil {
		expireLockWait(x, w)
		return
	}
	// The board has not yet worked through all effects of earlier commands, and those may unblock the item that this claim
	// waits for. So the claim does not time out yet.
	if x.Unsettled() {
		return
	}
	x.As(command(x, w), func() {
		var r *boardpb.Result
		if w.Next != nil {
			p, _ := state.ParsePattern(w.Next.Pattern)
			spaces, _ := leasedSpaces(x.Schema(), p)
			r = nothing(x, p, spaces, 0) // the answer that there is nothing to claim; 0 says that no search is left to continue
		} else if r = inTheWay(x, w.Claim); r == nil {
			serveAtDeadline(x, w)
			return
		}
		// The answer becomes a timeout, but a refusal with an error code stays as it is.
		if r.Code == boardpb.Code_CODE_UNSPECIFIED || refusalsBecomeTimeouts(x) {
			r.Outcome = boardpb.Outcome_OUTCOME_TIMEOUT
		}
		conclude(x, w, r)
	})
}

// serveAtDeadline handles a claim by name that has nothing in its way when its time is up. If one of its keys came free in this
// same advance of time, Serve will give that key to whoever has waited longest. Otherwise nothing else would ever serve the
// claim, so it is run here. Such a claim can be left over from an old level; see servesOnlyFreeKeys.
func serveAtDeadline(x *state.Txn, w *boardpb.Wait) {
	if servesOnlyFreeKeys(x) {
		return
	}
	keys := state.ClaimedKeys(w.Claim)
	for _, key := range keys {
		endDelay(x, key) // the key's delay may be over too, with its deadline not yet handled
	}
	hasJustChanged := func(key string) bool { return x.Lease(key).Status() != x.LeaseBefore(key).Status() }
	if !slices.ContainsFunc(keys, hasJustChanged) {
		attempt(x, w, "") // only a claim by pattern needs to be told a key
	}
}

// endWaits ends all waits of a loop (a client's session) that has ended or gone silent, and answers them with why. If loop is
// "", it ends all waits of the board, which has been closed or restored.
func endWaits(x *state.Txn, loop string, why *boardpb.Result) {
	for _, w := range x.WaitsOf(loop) {
		r := &boardpb.Result{Outcome: why.Outcome, Code: why.Code, Field: why.Field, Limit: why.Limit, Loop: why.Loop}
		if w.Files != nil && why.Code == boardpb.Code_CODE_STOPPING {
			Conclude(x, w, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Field: WokenStopping, File: &boardpb.FileAnswer{Woken: true}})
			continue
		}
		x.As(command(x, w), func() { conclude(x, w, r) })
	}
}

// fieldAwaited is the case of `not_found` in which an item was deleted while the claim waited for it.
const fieldAwaited = "awaited"

func explainAwaited(r *boardpb.Result) (message, hint string) {
	return fmt.Sprintf("%s was deleted while this claim waited for it; nothing was claimed", r.Key),
		"take other work, or see who deleted it: {history $key}"
}

// refuseWaitsFor ends the claims that wait for an item which is being deleted. They would otherwise get its key as a plain
// lock. input is the version that posted the item. There is one exception: the holder of a plain lock may write a value and
// delete it again under the same lease. Those who wait for that lock never saw an item, so they go on waiting.
func refuseWaitsFor(x *state.Txn, o *boardpb.Delete, input *boardpb.Entry) {
	if strandedClaimsWaitOn(x) || o.Generation > 0 && input.GetGeneration() == o.Generation {
		return
	}
	for _, w := range x.WaitsNaming(o.Key) {
		Conclude(x, w, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: o.Key, Field: fieldAwaited})
	}
}

// refuseStrandedWaits runs after a change of the board's settings. It ends the waits that could not begin under the new ones.
func refuseStrandedWaits(x *state.Txn) {
	if strandedClaimsWaitOn(x) {
		return
	}
	for _, w := range x.WaitsOf("") {
		x.As(command(x, w), func() {
			if r := firstBad(Offered(x), outsideSchema(x, w)); r != nil {
				conclude(x, w, r)
			}
		})
	}
	CountIdle(x)
}

// outsideSchema refuses a wait for which the board has no namespace, or returns nil.
func outsideSchema(x *state.Txn, w *boardpb.Wait) (r *boardpb.Result) {
	if w.Next != nil {
		p, _ := state.ParsePattern(w.Next.Pattern)
		_, r = leasedSpaces(x.Schema(), p)
		return r
	}
	if pattern := x.Undeclared(w.Files); pattern != "" {
		return &boardpb.Result{Code: boardpb.Code_CODE_UNDECLARED_NAMESPACE, Key: pattern}
	}
	for _, key := range state.ClaimedKeys(w.Claim) {
		if _, r = leasedSpace(x, key); r != nil {
			return r
		}
	}
	return nil
}
