package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// checkWait: a wait is found again by its identity.
func checkWait(c *boardpb.Command, ms, most int64) *boardpb.Result {
	switch {
	case ms < 0 || ms > most:
		return bad("wait_ms", "%d ms; 0 to %d", ms, most)
	case ms > 0 && c.Seq == 0 && c.IdempotencyKey == "":
		return bad("wait_ms", "a claim that waits needs a seq or an idempotency key")
	}
	return nil
}

// checkKeys: a claim is of one key, or of a list without repetitions.
func checkKeys(o *boardpb.Claim) *boardpb.Result {
	switch n := len(o.Keys); {
	case n == 0:
		return checkKey(o.Key)
	case o.Key != "":
		return bad("keys", "either one key or a list of keys")
	case n > state.MaxTxn:
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_TXN, Field: "keys", Got: uint64(n), Limit: state.MaxTxn}
	}
	seen := make(map[string]bool, len(o.Keys))
	for i, key := range o.Keys {
		if r := checkKey(key); r != nil {
			r.Field = fmt.Sprintf("keys/%d", i)
			return r
		}
		if seen[key] {
			return bad(fmt.Sprintf("keys/%d", i), "%s is named twice", key)
		}
		seen[key] = true
	}
	return nil
}

func checkComplete(o *boardpb.Complete) *boardpb.Result {
	if r := checkKey(o.Key); r != nil {
		return r
	}
	if o.ResultsKey != "" {
		if resultOf(o) == nil {
			return bad("result", "results_key without a result to store")
		}
		if r := checkKey(o.ResultsKey); r != nil {
			return r
		}
	}
	if result := resultOf(o); result != nil {
		return firstBad(checkValue("result", result), checkCites(o.Cites), checkAttachments(o.Attachments))
	}
	if len(o.Cites) > 0 {
		return bad("cites", "cites without a result that could cite")
	}
	return nil
}

func checkRef(field string, ref *boardpb.LeaseRef) *boardpb.Result {
	if ref == nil {
		return nil
	}
	if why := state.CheckKey(ref.Key); why != "" {
		return bad(field, "key %+q: %s", clip(ref.Key), why)
	}
	if ref.Generation == 0 {
		return bad(field, "no generation was named")
	}
	return nil
}

func checkDuration(field string, ms *int64) *boardpb.Result {
	if ms != nil && (*ms <= 0 || *ms > state.MaxLeaseMs) {
		return bad(field, "%d ms; 1 to %d", *ms, state.MaxLeaseMs)
	}
	return nil
}

func checkRetryAfter(ms int64) *boardpb.Result {
	if ms < 0 || ms > state.MaxLeaseMs {
		return bad("retry_after_ms", "%d ms; 0 to %d", ms, state.MaxLeaseMs)
	}
	return nil
}

func checkConfirm(confirmMs, waitMs int64) *boardpb.Result {
	if confirmMs < 0 || confirmMs > 0 && waitMs == 0 {
		return bad("confirm_ms", "%d ms; give a positive time, and only together with wait_ms", confirmMs)
	}
	return nil
}
