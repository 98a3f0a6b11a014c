package insight

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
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

// lastFailure is that of a parked item, or of one that is or will be tried again because an attempt failed.
func lastFailure(l *boardpb.Lease) (f failure, failed bool) {
	if p := leaseinfo.FailureBeforeReleases(l); p != nil {
		return failure{leaseinfo.ReasonOf(p), p.EndedWallMs}, true
	}
	var last *boardpb.Previous
	if len(l.Previous) > 0 {
		last = l.Previous[0]
	}
	switch l.Status() {
	case parked:
		if last == nil || leaseinfo.IsParkedForRounds(l) {
			return failure{l.Reason, l.EndedWallMs}, true
		}
		failed = true // use the attempt's reason: the lease's own has a prefix, and may be cut short for it
	case held:
		failed = l.Posted && l.Attempts > l.EarlierAttempts+1 && leaseinfo.IsFailure(last.GetEndedBy())
	case ready, delayed, blocked:
		failed = last != nil && l.Attempts > 0 && leaseinfo.IsFailure(l.EndedBy)
	}
	if !failed {
		return failure{}, false
	}
	return failure{leaseinfo.ReasonOf(last), last.EndedWallMs}, true
}

// InGroup returns a test for the items of one FailureGroup. One goroutine may use it.
func InGroup(id string) (func(*boardpb.Lease) bool, *boardpb.Result) {
	want, err := strconv.ParseUint(id, 16, 64)
	if err != nil || id != groupID(want) {
		return nil, badField("failure", "give the id of a group of failures, which has 16 hexadecimal digits")
	}
	var t template
	return func(l *boardpb.Lease) bool {
		f, failed := lastFailure(l)
		if failed {
			t.fill(f.reason, l.Key)
		}
		return failed && t.id() == want
	}, nil
}

// GroupOf returns the id of an item's FailureGroup, or "" if its last attempt has not failed.
func GroupOf(l *boardpb.Lease) string {
	f, failed := lastFailure(l)
	if !failed {
		return ""
	}
	var t template
	t.fill(f.reason, l.Key)
	return groupID(t.id())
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
	if !exact { // the groups that are left include every large one, but their counts are too low
		for id := range groups {
			groups[id] = &FailureGroup{}
		}
		out, _ = items.countFailures(groups, func(map[uint64]*FailureGroup) {})
	}
	ids := slices.SortedFunc(maps.Keys(groups), func(a, b uint64) int {
		return cmp.Or(cmp.Compare(groups[b].Count, groups[a].Count), cmp.Compare(a, b))
	})
	out.Others = out.Total
	var t template
	for _, id := range ids[:min(len(ids), bounded(limit, groupsDefault, groupsMax))] {
		g := groups[id]
		t.fill(g.ExampleReason, g.ExampleKey)
		g.ID, g.Reason = groupID(id), t.String()
		out.Groups, out.Others = append(out.Groups, g), out.Others-g.Count
	}
	return out, nil
}

// countFailures adds the failed items to their groups. For an item whose group does not fit, it calls whenFull instead.
func (s selection) countFailures(groups map[uint64]*FailureGroup, whenFull func(map[uint64]*FailureGroup)) (out Failures, exact bool) {
	var t template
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
		out.Total, out.Parked = out.Total+1, out.Parked+isParked
		t.fill(f.reason, l.Key)
		id := t.id()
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
		g.Count, g.Parked = g.Count+1, g.Parked+isParked
		if g.ExampleKey == "" || f.wallMs > g.NewestWallMs {
			g.ExampleKey, g.ExampleReason, g.NewestWallMs = l.Key, f.reason, f.wallMs
		}
	}))
	return out, exact
}

// makeRoom is a step of the Misra-Gries summary: a group survives if it has more than one in groupsTracked of the items.
func makeRoom(groups map[uint64]*FailureGroup) {
	maps.DeleteFunc(groups, func(_ uint64, g *FailureGroup) bool {
		g.Count--
		return g.Count == 0
	})
}
