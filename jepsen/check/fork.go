package check

import (
	"slices"
	"strings"
	"time"

	"raftboard/jepsen/history"
)

// In a fork, the fault "rollback" starts some nodes from old copies of their data. They elect a leader that lacks
// committed entries, and so write a second history. A life is one run of a node, from its start to its end.

// lostWritesCause is what a node must say when it stops rather than give up committed entries.
const lostWritesCause = "acknowledged writes are missing"

// forked tells whether a record of a node belongs to a second history.
func forked(f *history.Fault, node string, at time.Duration) bool {
	return f.Name == history.Fork && duringFault(f, at) && slices.Contains(f.Targets, node)
}

func duringFault(f *history.Fault, at time.Duration) bool { return at >= f.Start && at <= f.End }

// WithoutForks leaves out the lives in which nodes ran a second history on purpose. Every other rule holds for the rest.
func WithoutForks(h *history.History) *history.History {
	lives := map[life]bool{}
	for i := range h.Faults {
		if f := &h.Faults[i]; f.Name == history.Fork {
			for _, r := range h.Roles {
				// A record of going down is skipped, because the node's previous life may end just as the fork begins.
				if r.Role != "down" && forked(f, r.Node, r.At) {
					lives[life{r.Node, r.Life}] = true
				}
			}
		}
	}
	if len(lives) == 0 {
		return h
	}
	rest := *h
	rest.Applied = slices.DeleteFunc(slices.Clone(h.Applied), func(r history.Applied) bool { return lives[life{r.Node, r.Life}] })
	rest.Install = slices.DeleteFunc(slices.Clone(h.Install), func(r history.Installed) bool { return lives[life{r.Node, r.Life}] })
	rest.Roles = slices.DeleteFunc(slices.Clone(h.Roles), func(r history.Role) bool { return lives[life{r.Node, r.Life}] })
	return &rest
}

// Forks checks rule D2: where two histories met, a node stopped and named the cause. The agreed order must be made from
// the history that WithoutForks returns. The other rules check that no acknowledged write was lost.
func Forks(h *history.History, agreed *Order) (found []Finding) {
	for i := range h.Faults {
		f := &h.Faults[i]
		if f.Name != history.Fork || f.Error != "" {
			continue
		}
		index := forkedAt(h, f, agreed)
		stopped := slices.ContainsFunc(h.Faults, func(g history.Fault) bool {
			return g.Name == "ended" && duringFault(f, g.Start) && strings.Contains(g.Witness, lostWritesCause)
		})
		switch {
		case index == 0:
			found = append(found, invalid("%v applied nothing from %v to %v that differs from the other history", f.Targets, f.Start, f.End))
		case !stopped:
			found = append(found, violation("D2", "%v ran another history from %v to %v, and no node stopped because %s",
				f.Targets, f.Start, f.End, lostWritesCause).at(index))
		}
	}
	return found
}

// forkedAt returns the first log index at which the second history differs from the agreed order, or 0.
func forkedAt(h *history.History, f *history.Fault, agreed *Order) uint64 {
	for i := range h.Applied {
		r := &h.Applied[i]
		if r.Position > 0 || !forked(f, r.Node, r.At) {
			continue
		}
		// Find the first agreed command at or after r's index. The histories differ if it has another index or other content.
		at := agreed.behind(r.Index - 1)
		if at < len(agreed.Records) && (agreed.Records[at].Index != r.Index || differs(&agreed.Records[at], r) != "") {
			return r.Index
		}
	}
	return 0
}
