package state

import (
	"slices"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// CycleSearch finds out whether items would wait for themselves.
// An item waits for its needs, for the keys and patterns (entries) in its After, and for the items that its suspended job waits
// for. Its dependents are the items that need it, and its followers those that come after it.
type CycleSearch struct {
	// ThroughParked makes the search also follow the needs of parked items. Without it, those needs are checked when the parked
	// item is retried.
	ThroughParked bool
	// SameWaits says that all items of this search get the same new needs, and keep their After. Each call of Cycle may then skip
	// the items that an earlier call has visited without finding a cycle.
	SameWaits bool
	// Work counts the items that the search has looked at.
	Work int

	waitsFor map[string]string // from each item that was reached to one that it waits for, a step nearer to the search's start
	entered  map[string]bool   // the entries of after whose followers were reached; it is reset together with waitsFor
}

// Cycle returns the keys of a cycle through l, each of which waits for the next, or nil. l need not be staged.
// It searches from l to the items that wait for it, which are few for a new item.
func (s *CycleSearch) Cycle(x *Txn, l *boardpb.Lease) (cycle []string) {
	hasNoWaiters := l.Dependents == 0 && x.hasOnlyNeeds()
	if hasNoWaiters {
		return nil
	}
	if !cycleSearchesAreExhaustive(x) && !x.waitsForWaiters(l) {
		return nil
	}
	needs, after := map[string]bool{}, patternMap[Pattern]{}
	for _, key := range l.Needs {
		if need := x.Lease(key); IsPrerequisite(need, l) && WaitsForItems(need) {
			needs[key] = true
		}
	}
	// An After that stays closes no new cycle. It also differs from item to item, so whether a shared search found a cycle through
	// it would depend on the items that came before.
	onlyNeedsCount := s.SameWaits && !sharedSearchesFollowAfter(x)
	if !onlyNeedsCount {
		for _, entry := range l.After {
			p, _ := ParsePattern(entry)
			after.add(p, p)
		}
	}
	if len(needs) == 0 && after.empty() {
		return nil
	}
	if s.waitsFor == nil || !s.SameWaits {
		s.waitsFor, s.entered = map[string]string{}, map[string]bool{}
	}
	for todo := []*boardpb.Lease{l}; len(todo) > 0 && cycle == nil; todo = todo[1:] {
		s.waitersOf(x, todo[0], func(w *boardpb.Lease) bool {
			x.s.budget.Spend(2 * limits.ReadWork)
			s.Work++
			wasReached := w.Key == l.Key || s.waitsFor[w.Key] != ""
			if wasReached || !w.Pending() && !s.ThroughParked {
				return true
			}
			s.waitsFor[w.Key] = todo[0].Key
			// w waits for l, directly or not. The cycle closes if l also waits for w.
			closes := needs[w.Key]
			after.matching(w.Key, func(p Pattern) { closes = closes || w.Pending() && Covers(p, w) })
			if closes {
				cycle = []string{l.Key}
				for key := w.Key; key != l.Key; key = s.waitsFor[key] {
					cycle = append(cycle, key)
				}
			}
			todo = append(todo, w)
			return !closes
		})
	}
	return cycle
}

// waitersOf calls each for the dependents of an item, and unless it has ended, for its followers and the jobs that wait for it.
func (s *CycleSearch) waitersOf(x *Txn, l *boardpb.Lease, each func(*boardpb.Lease) bool) {
	more := true
	visit := func(w *boardpb.Lease) bool { more = each(w); return more }
	if l.Dependents > 0 {
		x.Dependents(l, visit)
	}
	for _, g := range x.groupsMatching(l.Key) {
		if !more || !l.Pending() {
			break
		}
		if Covers(g.pattern, l) && !s.entered[g.pattern.text] {
			s.entered[g.pattern.text] = !cycleSearchesAreExhaustive(x)
			x.followersOf(g.pattern.text, visit)
		}
	}
	if more && l.Pending() {
		x.suspendedFor(l.Key, visit)
	}
}

// hasOnlyNeeds tells that no item comes after others, and that no job waits.
func (x *Txn) hasOnlyNeeds() bool { return x.b.after.groups.empty() && isEmpty(x, jobWaitTable) }

// WaitsForItems tells whether an item, which may be nil, can be a part of a cycle.
func WaitsForItems(l *boardpb.Lease) bool {
	return len(activeNeeds(l))+len(activeAfter(l)) > 0 || l.GetWait() != "" && !l.Sleeping
}

// waitsForWaiters tells whether l may wait for an item that is itself waiting. If not, l cannot be part of a cycle.
func (x *Txn) waitsForWaiters(l *boardpb.Lease) bool {
	waits := func(entry string) bool {
		return strings.Contains(entry, "*") || WaitsForItems(x.Lease(entry))
	}
	return slices.ContainsFunc(l.Needs, waits) || slices.ContainsFunc(l.After, waits)
}

// waitNode is an item, or an entry of an After list. An entry waits for the items that it covers, and its followers wait for it.
type waitNode struct {
	name    string
	isEntry bool
}

// CycleAmong returns the keys of a cycle, each of which waits for the next, if the items that this Txn has posted
// made one. It looks once at each item that waits for them, however many they are.
func (x *Txn) CycleAmong(posted []string) []string {
	if x.hasOnlyNeeds() { // needs alone lead only to items that were posted earlier
		return nil
	}
	type visit struct {
		at   waitNode
		rest []waitNode // its waiters that are still to look at
	}
	// This is a depth-first search, whose made-up root leads to the posted items. onPath is true for the nodes on the present
	// path, and false for those that are finished.
	path, onPath := []visit{{}}, map[waitNode]bool{}
	for _, key := range posted {
		if x.waitsForWaiters(x.Lease(key)) {
			path[0].rest = append(path[0].rest, waitNode{name: key})
		}
	}
	var peek leasePeek
	for len(path) > 0 {
		top := &path[len(path)-1]
		if len(top.rest) == 0 {
			onPath[top.at] = false
			path = path[:len(path)-1]
			continue
		}
		next := top.rest[0]
		top.rest = top.rest[1:]
		closes, seen := onPath[next]
		if closes {
			start := slices.IndexFunc(path, func(v visit) bool { return v.at == next })
			var cycle []string
			for _, v := range slices.Backward(path[start:]) {
				if !v.at.isEntry {
					cycle = append(cycle, v.at.name)
				}
			}
			return cycle
		}
		if seen {
			continue
		}
		if rest := x.waitersBehind(next, &peek); len(rest) > 0 {
			onPath[next] = true
			path = append(path, visit{next, rest})
		}
	}
	return nil
}

// waitersBehind lists the nodes that wait directly for n. It is meant for a Txn that has posted items, or has retried the
// children of a job.
func (x *Txn) waitersBehind(n waitNode, peek *leasePeek) (waiters []waitNode) {
	add := func(key string) bool {
		x.s.budget.Spend(limits.ReadWork)
		waiters = append(waiters, waitNode{name: key})
		return true
	}
	if n.isEntry {
		eachPair(&x.b.followers.pairs, n.name+"\x00", func(_, key string) bool {
			staged := leaseTable.staged(x).lookup(key)
			hasLostEntry := staged != nil && !cycleSearchesFollowDroppedEntries(x) && !slices.Contains(staged.v.GetAfter(), n.name)
			return hasLostEntry || add(key)
		})
		// With an empty index, linked visits only the followers that this Txn has added.
		x.linked(new(stringSet), n.name, activeAfter, func(l *boardpb.Lease) bool { return add(l.Key) })
		return waiters
	}
	l := peek.of(x.b.packedLease(n.name))
	if staged := leaseTable.staged(x).lookup(n.name); staged != nil {
		l = staged.v
	}
	if !l.Pending() {
		return nil
	}
	if l.Dependents > 0 {
		x.Dependents(l, func(dependent *boardpb.Lease) bool { return add(dependent.Key) })
	}
	for _, g := range x.groupsMatching(n.name) {
		if Covers(g.pattern, l) {
			waiters = append(waiters, waitNode{g.pattern.text, true})
		}
	}
	x.suspendedFor(n.name, func(parent *boardpb.Lease) bool { return add(parent.Key) })
	return waiters
}
