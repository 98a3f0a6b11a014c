package check

import (
	"slices"
	"time"

	"raftboard/jepsen/history"
)

// handoverOutage is the longest pause of writes that B5 allows. It is enough for an election. It is too short for a
// leader that offers its leadership to the failed node, and then waits for the election timeout of 2 s.
const handoverOutage = 1900 * time.Millisecond

// handedOver checks rule B5 for a fault "handover": while one follower is dead or hung, a step-down and a removal must
// work, and writes may pause only briefly. It measures the pause by when nodes applied entries, because clients may be
// waiting for the hung node. If a leader stops itself, rule G5 reports that.
func handedOver(h *history.History, f *history.Fault) (found []Finding) {
	for i := range h.Faults {
		if g := &h.Faults[i]; g != f && g.Nemesis != "" && (span{f.Start, f.End}).overlaps(g) {
			return nil // the other fault may be the cause
		}
	}
	if f.Error != "" {
		found = append(found, violation("B5", "only %v had failed at %v, and an operator's command went wrong: %s", f.Targets, f.Start, f.Error))
	}
	times := []time.Duration{f.Start, f.End}
	for i := range h.Applied {
		if at := h.Applied[i].At; at > f.Start && at < f.End {
			times = append(times, at)
		}
	}
	slices.Sort(times)
	for i, at := range times[1:] {
		if at-times[i] > handoverOutage {
			found = append(found, violation("B5", "only %v had failed, and no node applied anything from %v to %v", f.Targets, times[i], at))
		}
	}
	return found
}
