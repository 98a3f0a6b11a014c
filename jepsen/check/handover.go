package check

import (
	"slices"
	"time"

	"raftboard/jepsen/history"
)

// handoverOutage allows for an election, but not for an offer that runs into the election timeout of 2 s.
const handoverOutage = 1900 * time.Millisecond

// handedOver is B5. It reads the outage from the log and not from the clients, who may be waiting
// for the hung node. A leader that stops itself is found by G5.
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
