package check

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// The states that only locks on paths lead to.
const (
	LockServed        State = "lock granted after a wait"
	LockCovered       State = "lock refused above or below another"
	LockLookAlike     State = "look-alike paths held by two"
	LockDeadlock      State = "deadlock refused"
	LockForced        State = "lock forced off"
	LockExpired       State = "lock expired"
	LockItemCompleted State = "lock ended with a completed item"
	LockItemCancelled State = "lock ended with a cancelled item"
	LockItemExpired   State = "lock ended with an expired item"
)

// treePath is a cleaned path, split at its slashes. The checkers clean and compare paths with their own code, so that
// they do not share a bug with the board.
type treePath []string

func parsePath(spelled string) (p treePath) {
	for name := range strings.SplitSeq(spelled, "/") {
		switch {
		case name == "" || name == ".":
		case name == ".." && len(p) > 0:
			p = p[:len(p)-1]
		default:
			p = append(p, name)
		}
	}
	return p
}

// pathOfKey returns the path that the key of a lock names.
func pathOfKey(key string) (_ treePath, isLock bool) {
	escaped, isLock := strings.CutPrefix(key, "lock:")
	spelled, err := url.PathUnescape(escaped)
	return parsePath(spelled), isLock && err == nil
}

func (p treePath) String() string { return cmp.Or(strings.Join(p, "/"), ".") }

func (p treePath) overlaps(q treePath) bool {
	n := min(len(p), len(q))
	return slices.Equal(p[:n], q[:n])
}

// pathLock is one lock, from its grant to its end in the feed.
type pathLock struct {
	path  treePath
	grant *boardpb.Event
	end   *boardpb.Event // nil while it lasts
	item  *Window        // the lease of the item that the lock is bound to, or nil
}

// lockAccount is the checker's own record of who holds which path. It follows the events of the feed and the granted
// lock requests of the agreed order, sorted by rev.
type lockAccount struct {
	items    map[leaseName]*Window
	itemEnds map[*Window]uint64 // the rev at which each of these leases ended
	requests []*history.Applied // those that were granted, at once or after a wait
	live     map[string]*pathLock
	all      []*pathLock
	met      map[State]int
	found    []Finding
}

// locks runs the checkers for the workload "locks" (W14).
func (e *evidence) locks() []Finding {
	_, found := Locks(e.History, e.order)
	return slices.Concat(found, Inboxes(e.History, e.order), Feed(e.History, e.order, e.windows))
}

// Locks checks the locks on paths. It returns how often each State was met, and the violations of these rules:
//
//   - K1: two loops (sessions on the board) never hold overlapping paths in the board's order.
//   - K2: a request gets all of its paths or none.
//   - K3: a lock's generation is above that of every earlier lock on an overlapping path.
//   - K4: a lock for an item ends in the commit that ends the item's lease.
//   - K5: only a client that was paused, or had its lock taken away, believes that it holds a lock which has ended or which
//     overlaps another client's.
//   - K6: nothing is held or awaited at the end.
func Locks(h *history.History, a *Order) (map[State]int, []Finding) {
	events := eventsOf(h)
	acc := newLockAccount(h.Run.Board, a, events)
	for len(events) > 0 {
		rev := events[0].Rev
		acc.grantedBefore(rev)
		for ; len(events) > 0 && events[0].Rev == rev; events = events[1:] {
			acc.follow(events[0])
		}
		acc.grantedBefore(rev + 1)
		acc.outlived(rev)
	}
	acc.countRefusals(h.Run.Board, a)
	return acc.met, slices.Concat(acc.found, acc.believed(h, a), acc.leftOver(h))
}

func newLockAccount(board string, a *Order, events []*boardpb.Event) *lockAccount {
	acc := &lockAccount{items: map[leaseName]*Window{}, itemEnds: map[*Window]uint64{}, live: map[string]*pathLock{}, met: map[State]int{}}
	revs := map[place]uint64{}
	for i := range a.Records {
		r := &a.Records[i]
		at := placeOf(r)
		revs[at] = r.Result.Rev
		for _, one := range slices.Concat(a.served[at].before, []*history.Applied{r}, a.served[at].after) {
			if one.Command.Board == board && one.Command.GetLockPaths() != nil && one.OK() {
				acc.requests = append(acc.requests, one)
				if one != r { // the request had waited, and was served while r was applied
					acc.met[LockServed]++
				}
			}
		}
	}
	slices.SortStableFunc(acc.requests, func(r, s *history.Applied) int { return cmp.Compare(r.Result.Rev, s.Result.Rev) })
	windows, _ := Leases(a)
	for _, w := range windows {
		acc.items[leaseName{w.Key, w.Generation}] = w
		if w.Cause != "" && w.Cause != causeExpired {
			acc.itemEnds[w] = revs[w.ended]
		}
	}
	for _, e := range events { // the rules L3 and F3 check these expiry events, so they can be trusted here
		if w := acc.items[leaseName{e.Key, e.Generation}]; w != nil && e.Kind == boardpb.Kind_KIND_LEASE_EXPIRED {
			acc.itemEnds[w] = e.Rev
		}
	}
	return acc
}

func (acc *lockAccount) say(e *boardpb.Event, f Finding) {
	if op := history.OpOf(e.CallId); op != 0 {
		f = f.of(op)
	}
	acc.found = append(acc.found, f)
}

func (acc *lockAccount) follow(e *boardpb.Event) {
	path, _ := pathOfKey(e.Key)
	switch l := acc.live[path.String()]; {
	case e.Kind == boardpb.Kind_KIND_LOCK:
		acc.grant(path, e)
	// Events other than a lock or an unlock do not matter here.
	case e.Kind != boardpb.Kind_KIND_UNLOCK:
	case l == nil || l.grant.Generation != e.Generation:
		acc.say(e, violation("K1", "generation %d of %q ended at rev %d, and it was not held", e.Generation, path, e.Rev))
	default:
		l.end = e
		delete(acc.live, path.String())
		acc.countEnd(l)
	}
}

// grant records a new lock. A request must have asked for it (K2), no other loop may hold an overlapping path (K1),
// and its generation must be above those of all earlier locks that overlap it (K3).
func (acc *lockAccount) grant(path treePath, e *boardpb.Event) {
	asked := func(spelled string) bool { return slices.Equal(parsePath(spelled), path) }
	if !slices.ContainsFunc(acc.requests, func(r *history.Applied) bool {
		return r.Result.Rev == e.Rev && caused(r, e) && slices.ContainsFunc(r.Command.GetLockPaths().Paths, asked)
	}) {
		acc.say(e, violation("K2", "%s got %q at rev %d, and no accepted request names that path", e.Author, path, e.Rev))
	}
	var newest *pathLock
	for _, l := range acc.all {
		other := l.end == nil && l.grant.Loop != e.Loop
		switch overlaps := l.path.overlaps(path); {
		case overlaps && other:
			acc.say(e, violation("K1", "%s got %q at rev %d, while %s held %q since rev %d", e.Author, path, e.Rev, l.grant.Author, l.path, l.grant.Rev))
		// The paths begin with the same text but do not overlap, like src/a and src/ab.
		case other && (strings.HasPrefix(path.String(), l.path.String()) || strings.HasPrefix(l.path.String(), path.String())):
			acc.met[LockLookAlike]++
		}
		sameGrant := l.grant.Rev == e.Rev && l.grant.Loop == e.Loop
		if sameGrant || !l.path.overlaps(path) {
			continue
		}
		if newest == nil || l.grant.Generation > newest.grant.Generation {
			newest = l
		}
	}
	if newest != nil && e.Generation <= newest.grant.Generation {
		acc.say(e, violation("K3", "%q got generation %d at rev %d, after %q had generation %d", path, e.Generation, e.Rev, newest.path, newest.grant.Generation))
	}
	l := &pathLock{path: path, grant: e}
	if was := acc.live[path.String()]; was != nil {
		was.end = e
	}
	acc.live[path.String()] = l
	acc.all = append(acc.all, l)
}

// grantedBefore consumes the granted requests below a rev. Each request's loop must now hold all of its paths (K2).
// The request also tells for which item, if any, those locks are held.
func (acc *lockAccount) grantedBefore(rev uint64) {
	for ; len(acc.requests) > 0 && acc.requests[0].Result.Rev < rev; acc.requests = acc.requests[1:] {
		r := acc.requests[0]
		o := r.Command.GetLockPaths()
		item := acc.items[leaseName{o.ForClaim.GetKey(), o.ForClaim.GetGeneration()}]
		for _, spelled := range o.Paths {
			switch l := acc.live[parsePath(spelled).String()]; {
			case l == nil || l.grant.Loop != r.Command.Loop:
				acc.found = append(acc.found, violation("K2", "%s was granted %q at rev %d, and does not hold %q",
					r.Command.Actor.GetPrincipal(), o.Paths, r.Result.Rev, spelled).causedBy(r))
			case caused(r, l.grant):
				l.item = item
			// The loop has now asked for the same lock for another purpose, so the lock is no longer bound to its item.
			case l.item != item:
				l.item = nil
			}
		}
	}
}

// outlived checks K4 after the commit of a rev: no lock may outlive the lease of its item.
func (acc *lockAccount) outlived(rev uint64) {
	var late []*pathLock
	for _, l := range acc.live {
		if ended := acc.itemEnds[l.item]; ended != 0 && ended <= rev {
			late = append(late, l)
		}
	}
	slices.SortFunc(late, func(l, m *pathLock) int { return cmp.Compare(l.grant.Key, m.grant.Key) })
	for _, l := range late {
		acc.say(l.grant, violation("K4", "%s holds %q for %s after rev %d, and that lease ended at rev %d (%s)",
			l.grant.Author, l.path, l.item.Key, rev, acc.itemEnds[l.item], l.item.Cause))
		l.item = nil // so that this lock is reported only once
	}
}

func (acc *lockAccount) countEnd(l *pathLock) {
	byItem := map[string]State{"completed": LockItemCompleted, causeCancelled: LockItemCancelled, causeExpired: LockItemExpired}
	switch {
	case l.item != nil && acc.itemEnds[l.item] == l.end.Rev && byItem[l.item.Cause] != "":
		acc.met[byItem[l.item.Cause]]++
	case l.end.Cause == boardpb.EndedBy_ENDED_BY_FORCED:
		acc.met[LockForced]++
	case l.end.Cause == boardpb.EndedBy_ENDED_BY_EXPIRED:
		acc.met[LockExpired]++
	}
}

func (acc *lockAccount) countRefusals(board string, a *Order) {
	for i := range a.Records {
		r := &a.Records[i]
		o := r.Command.GetLockPaths()
		if o == nil || r.Command.Board != board || r.Result.Replayed {
			continue
		}
		// A lock that is in the way, but on none of the requested paths, lies above or below one of them.
		isOnOtherPath := func(l *boardpb.PathLock) bool {
			return !slices.ContainsFunc(o.Paths, func(spelled string) bool { return slices.Equal(parsePath(spelled), parsePath(l.Path)) })
		}
		switch {
		case r.Result.Field == boardpb.FieldDeadlock:
			acc.met[LockDeadlock]++
		case r.Result.Outcome == boardpb.Outcome_OUTCOME_HELD && slices.ContainsFunc(r.Result.Locks, isOnOtherPath):
			acc.met[LockCovered]++
		}
	}
}

// takenAway tells whether an operator ended the lock, by force or by cancelling its item. The holder learns of that only later.
func (l *pathLock) takenAway(a *Order, itemEnds map[*Window]uint64) bool {
	if l == nil || l.end == nil {
		return false
	}
	forced := slices.ContainsFunc(a.ByCall(l.end.CallId), func(r *history.Applied) bool {
		o := r.Command.GetUnlockPaths()
		return o.GetForce() && slices.ContainsFunc(o.Paths, func(spelled string) bool {
			above := parsePath(spelled)
			return len(above) <= len(l.path) && above.overlaps(l.path)
		})
	})
	if forced {
		return true
	}
	itemCancelled := l.item != nil && l.item.Cause == causeCancelled
	return itemCancelled && itemEnds[l.item] == l.end.Rev
}

// believed checks K5. A belief is the time during which a client thought that it held a lock. It must not last beyond
// the lock's end, nor coincide with another client's belief in an overlapping path.
func (acc *lockAccount) believed(h *history.History, a *Order) (found []Finding) {
	type claim struct {
		*history.Belief
		path treePath
	}
	var claims []claim
	for i := range h.Beliefs {
		if path, isLock := pathOfKey(h.Beliefs[i].Key); isLock {
			claims = append(claims, claim{&h.Beliefs[i], path})
		}
	}
	if len(claims) == 0 && len(acc.all) > 0 {
		return []Finding{invalid("nothing is recorded of what clients made of their locks")}
	}
	locks := map[leaseName]*pathLock{}
	for _, l := range acc.all {
		locks[leaseName{l.grant.Key, l.grant.Generation}] = l
	}
	// N12 is the fault that makes clocks jump or drift.
	drifts := slices.ContainsFunc(h.Faults, func(f history.Fault) bool { return f.Nemesis == "N12" })
	// heard has the time at which a watcher was first told of each lock's end. The lock had certainly ended by then.
	heard := map[spot]time.Duration{}
	for _, t := range h.Feed {
		if t.Event.GetKind() == boardpb.Kind_KIND_UNLOCK && t.At > 0 {
			heard[spotOf(t.Event)] = min(cmp.Or(heard[spotOf(t.Event)], t.At), t.At)
		}
	}
	// excused tells whether it is acceptable that a belief lasted too long. excess is the time by which it did.
	excused := func(c claim, excess time.Duration) bool {
		if excess <= 0 || c.Paused {
			return true
		}
		withinDrift := drifts && float64(excess) <= epsilon*float64(c.Duration)
		return withinDrift || locks[leaseName{c.Key, c.Generation}].takenAway(a, acc.itemEnds)
	}
	// First compare each belief with the end of its lock. knew returns the time at which a belief ended.
	for _, c := range claims {
		l := locks[leaseName{c.Key, c.Generation}]
		if l == nil || l.end == nil || heard[spotOf(l.end)] == 0 {
			continue
		}
		if late := knew(c.Belief) - max(c.From, heard[spotOf(l.end)]); !excused(c, late) {
			found = append(found, violation("K5", "%s believed that it held %q (generation %d) for %v after that lock had ended at rev %d (%v)",
				c.Client, c.path, c.Generation, late, l.end.Rev, l.end.Cause))
		}
	}
	// Then compare the beliefs that coincide in time.
	slices.SortStableFunc(claims, func(b, c claim) int { return cmp.Compare(b.From, c.From) })
	for i, first := range claims {
		for _, second := range claims[i+1:] {
			overlap := min(knew(first.Belief), knew(second.Belief)) - second.From
			if second.From >= knew(first.Belief) {
				break
			}
			older := first
			// The later belief can have the older lock, if the answer to its request was slow.
			if second.Generation < first.Generation {
				older = second
			}
			if first.Client != second.Client && first.path.overlaps(second.path) && !excused(older, overlap) {
				found = append(found, violation("K5", "%s believed that it held %q (generation %d), and %s %q (generation %d), for %v from %v on",
					first.Client, first.path, first.Generation, second.Client, second.path, second.Generation, overlap, second.From))
			}
		}
	}
	return found
}

// leftOver checks K6: the last listing of the locks must be empty, and the feed must show the end of every lock.
func (acc *lockAccount) leftOver(h *history.History) (found []Finding) {
	var last *history.Op
	for i := range h.Ops {
		if op := &h.Ops[i]; op.Kind == history.ListLocks && op.Outcome == history.OK {
			last = op
		}
	}
	if last == nil {
		return []Finding{invalid("nobody listed the locks at the end")}
	}
	for _, s := range last.Result.Seen {
		found = append(found, violation("K6", "%q is still %s long after the load ended", s.Key, strings.Join(s.Items, ", ")).of(last.ID))
	}
	for _, l := range acc.all {
		if l.end == nil {
			found = append(found, violation("K6", "%s got %q at rev %d, and the feed never says that it ended", l.grant.Author, l.path, l.grant.Rev))
		}
	}
	return found
}
