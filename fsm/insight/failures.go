package insight

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	groupsDefault, groupsMax = 20, 100
	// groupsTracked bounds the memory of a read when nearly every reason is different.
	groupsTracked = 10_000
)

// Failures is why the items of a pattern have failed.
type Failures struct {
	Groups        []*FailureGroup // the largest first
	Total, Parked uint64
	Others        uint64 // items in none of the groups
}

// FailureGroup is the items whose reasons differ only in numbers, ids and their own keys.
type FailureGroup struct {
	ID, Reason                string
	Count, Parked             uint64
	ExampleKey, ExampleReason string // of the newest failure
	NewestWallMs              int64
}

// failure is how an attempt ended without finishing its item.
type failure struct {
	reason string
	wallMs int64
}

// lastFailure returns the last failure of an item that is parked, or that is or will be tried again because an attempt failed.
// For any other item, failed is false.
func lastFailure(l *boardpb.Lease) (f failure, failed bool) {
	// If the latest attempts only gave the item back, the failure before them counts.
	if p := leaseinfo.FailureBeforeReleases(l); p != nil {
		return failure{leaseinfo.ReasonOf(p), p.EndedWallMs}, true
	}
	var last *boardpb.Previous
	if len(l.Previous) > 0 {
		last = l.Previous[0]
	}
	switch l.Status() {
	case parked:
		// No attempt parked the item: it has had none, or the setting max_rounds parked it. So only the lease has the reason.
		if last == nil || leaseinfo.IsParkedForRounds(l) {
			return failure{l.Reason, l.EndedWallMs}, true
		}
		// Use the attempt's reason. The lease's copy of that reason has a prefix, and may be cut short to make room for it.
		failed = true
	case held:
		// The running attempt is not the first since the item was posted or reopened, and the attempt before it failed.
		failed = l.Posted && l.Attempts > l.EarlierAttempts+1 && leaseinfo.IsFailure(last.GetEndedBy())
	case ready, delayed, blocked:
		failed = last != nil && l.Attempts > 0 && leaseinfo.IsFailure(l.EndedBy)
	}
	if !failed {
		return failure{}, false
	}
	return failure{leaseinfo.ReasonOf(last), last.EndedWallMs}, true
}

// InGroup returns a test for the items of one FailureGroup. The test is not safe for concurrent use.
func InGroup(id string) (func(*boardpb.Lease) bool, *boardpb.Result) {
	want, err := strconv.ParseUint(id, 16, 64)
	if err != nil || id != groupID(want) {
		return nil, badField("failure", "give the id of a group of failures, which has 16 hexadecimal digits")
	}
	var t attemptinfo.ReasonTemplate
	return func(l *boardpb.Lease) bool {
		f, failed := lastFailure(l)
		if failed {
			t.Fill(f.reason, l.Key)
		}
		return failed && t.ID() == want
	}, nil
}

// groupOf returns the id of an item's FailureGroup, or "" if lastFailure finds no failure for the item.
func groupOf(l *boardpb.Lease) string {
	f, failed := lastFailure(l)
	if !failed {
		return ""
	}
	var t attemptinfo.ReasonTemplate
	t.Fill(f.reason, l.Key)
	return groupID(t.ID())
}

func groupID(id uint64) string { return fmt.Sprintf("%016x", id) }

// FailuresOf groups the failed items of a pattern. Its time is linear in the unfinished items that have been tried.
func FailuresOf(b *state.Board, pattern string, limit uint32) (Failures, *boardpb.Result) {
	items, r := selectItems(b, pattern)
	if r != nil {
		return Failures{}, r
	}
	groups := map[uint64]*FailureGroup{}
	out, exact := items.countFailures(groups, makeRoom)
	// If there were too many groups, makeRoom has dropped some and lowered the counts of the rest. Every large group is still
	// there, so a second pass counts just the remaining groups again.
	if !exact {
		for id := range groups {
			groups[id] = &FailureGroup{}
		}
		out, _ = items.countFailures(groups, func(map[uint64]*FailureGroup) {})
	}
	ids := slices.SortedFunc(maps.Keys(groups), func(a, b uint64) int {
		return cmp.Or(cmp.Compare(groups[b].Count, groups[a].Count), cmp.Compare(a, b))
	})
	out.Others = out.Total
	var t attemptinfo.ReasonTemplate
	for _, id := range ids[:min(len(ids), bounded(limit, groupsDefault, groupsMax))] {
		g := groups[id]
		t.Fill(g.ExampleReason, g.ExampleKey)
		g.ID, g.Reason = groupID(id), t.String()
		out.Groups = append(out.Groups, g)
		out.Others -= g.Count
	}
	return out, nil
}

// countFailures adds the failed items to their groups. If an item needs a new group and there are groupsTracked already, it
// calls whenFull instead, and exact is false.
func (s selection) countFailures(groups map[uint64]*FailureGroup, whenFull func(map[uint64]*FailureGroup)) (out Failures, exact bool) {
	var t attemptinfo.ReasonTemplate
	exact = true
	s.b.TriedItems(s.prefix, s.matching(func(l *boardpb.Lease) {
		f, failed := lastFailure(l)
		if !failed {
			return
		}
		var isParked uint64
		if l.Status() == parked {
			isParked = 1
		}
		out.Total++
		out.Parked += isParked
		t.Fill(f.reason, l.Key)
		id := t.ID()
		g := groups[id]
		if g == nil && len(groups) == groupsTracked {
			exact = false
			whenFull(groups)
			return
		}
		if g == nil {
			g = &FailureGroup{}
			groups[id] = g
		}
		g.Count++
		g.Parked += isParked
		if g.ExampleKey == "" || f.wallMs > g.NewestWallMs {
			g.ExampleKey, g.ExampleReason, g.NewestWallMs = l.Key, f.reason, f.wallMs
		}
	}))
	return out, exact
}

// makeRoom lowers every count by one, and drops the groups that reach zero. This is the Misra-Gries algorithm for frequent
// elements: a group survives the whole pass if its share of the items is above 1/groupsTracked.
func makeRoom(groups map[uint64]*FailureGroup) {
	maps.DeleteFunc(groups, func(_ uint64, g *FailureGroup) bool {
		g.Count--
		return g.Count == 0
	})
}
