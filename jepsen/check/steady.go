package check

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"raftboard/jepsen/history"
)

// longestStall is how long a connected majority may go without a commit. It allows for a packet that is lost three
// times in a row at a round trip of 400 ms.
const longestStall = 6 * time.Second

// steady judges a run over a slow or lossy network. Distance, packet loss and low bandwidth are not faults, so between
// faults the cluster must go on committing (rule G8) and must keep its leader (G9).
func steady(h *history.History, a *Order) (found []Finding) {
	if h.Run.Network == "" || len(h.Ops) == 0 {
		return nil
	}
	nodes := members(h, a)
	ops, commits := answerablesOf(h, nodes), commitTimes(h)
	// quiet lists the spans in which a majority was connected, and no fault began or ended.
	const minLength = 0
	for _, s := range quiet(h, minLength, len(nodes)) {
		if s.from == 0 {
			s.from = h.Ops[0].Invoke // the cluster was founded before the load began
		} else {
			s.from += cmp.Or(h.Run.Failover, failover) // the cluster may need this long to recover from the fault before
		}
		if s.from < s.to {
			found = slices.Concat(found, s.stalls(ops, commits), s.elections(h.Roles))
		}
	}
	return found
}

// commitTimes lists, in order, when each entry was first applied. A node that replays its log commits nothing.
func commitTimes(h *history.History) []time.Duration {
	first := map[uint64]time.Duration{}
	for i := range h.Applied {
		r := &h.Applied[i]
		if r.Command.GetTick() != nil || r.Command.GetLead() != nil || r.Command.GetReceipts() != nil { // no client waits for these
			continue
		}
		if at, seen := first[r.Index]; !seen || r.At < at {
			first[r.Index] = r.At
		}
	}
	return slices.Sorted(maps.Values(first))
}

// stalls reports the first write after which nothing was committed for too long.
func (s span) stalls(ops []*history.Op, commits []time.Duration) []Finding {
	for _, op := range ops {
		due := op.Invoke + longestStall
		inSpan := op.Invoke >= s.from && due <= s.to
		answeredInTime := answered(op) && op.Return <= due
		if op.Kind.Reads() || !inSpan || answeredInTime {
			continue
		}
		if next, _ := slices.BinarySearch(commits, op.Invoke); next == len(commits) || commits[next] > due {
			return []Finding{violation("G8", "a majority was connected, and committed nothing for %v after the %s of %s at %v",
				longestStall, op.Kind, op.Client, op.Invoke).of(op.ID)}
		}
	}
	return nil
}

// elections reports every election within the span.
func (s span) elections(roles []history.Role) (found []Finding) {
	for _, r := range roles {
		if r.Role == "leader" && r.At > s.from && r.At < s.to {
			found = append(found, violation("G9", "%s was elected for term %d at %v, and no fault explains it", r.Node, r.Term, r.At))
		}
	}
	return found
}
