package check

import (
	"slices"
	"time"

	"raftboard/jepsen/history"
)

// clockMended is how long a node may take to notice that its clock was set right.
const clockMended = 500 * time.Millisecond

// Timestamps checks rule L10: a write that began and ended while all clocks were right has a timestamp between its call
// and its answer, however wrong a clock was before. It judges only runs in which clocks were moved.
func Timestamps(h *history.History, a *Order) (found []Finding) {
	clocks := slices.DeleteFunc(slices.Clone(h.Faults), func(f history.Fault) bool { return f.Name != "clock" })
	if len(clocks) == 0 {
		return nil
	}
	for i := range h.Ops {
		op := &h.Ops[i]
		during := span{op.Invoke - clockMended, op.Return}
		if op.Outcome != history.OK || slices.ContainsFunc(clocks, func(f history.Fault) bool { return during.overlaps(&f) }) {
			continue
		}
		// Only the first success is certain to lie before the answer: a copy of the request may arrive much later.
		calls := a.ByCall(op.CallID())
		if first := slices.IndexFunc(calls, (*history.Applied).OK); first >= 0 {
			r := calls[first]
			stamped := time.UnixMilli(r.Result.GetWallMs()).Sub(h.Run.Began)
			// The constant amiss is how far a node's clock may be from the harness's. The upper bound allows for that twice,
			// because the board's wall time may also stand still for as long.
			if stamped < op.Invoke-amiss || stamped > op.Return+2*amiss {
				found = append(found, violation("L10", "%s of %s ran from %v to %v, when all clocks were right, and has the timestamp %v",
					op.Kind, op.Client, op.Invoke, op.Return, stamped).causedBy(r))
			}
			if len(found) == mostTold { // no more findings of one kind are reported
				return found
			}
		}
	}
	return found
}
