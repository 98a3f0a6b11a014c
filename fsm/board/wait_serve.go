package board

import (
	"cmp"
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// A claim that finds nothing can wait on the board, for keys by name or for any item of a pattern. To serve a waiting
// claim is to run it again after a change, and to store its answer unless it must go on waiting.

// ServeChanged answers the claims that wait for keys whose leases this Txn has changed, the oldest claim first. It runs after
// the last operation of a command, in the same commit. It returns the keys that it has not served, for example because a commit
// makes at most GrantsPerCommit grants. The caller must pass those to Serve, in further commits, before anything else runs.
func ServeChanged(x *state.Txn) (rest []string) {
	if servesOnlyFreeKeys(x) {
		return serveFreeKeys(x, x.ChangedLeases())
	}
	// The board has not yet worked through all effects of its commands on other items. All waits are served once it has.
	if x.Unsettled() {
		return nil
	}
	keys := byUrgency(slices.DeleteFunc(x.LeaseChanges(), func(c state.ChangedLease) bool { return !mayEndAWait(x, c.Key, c.Lease) }))
	// Queue rules can make the right order of grants depend on this commit or on each grant. The keys then wait for a later
	// commit.
	if len(keys) == 0 || defersServing(x) || x.TakeTurns(keys) {
		return keys
	}
	return Serve(x, keys)
}

// Serve answers the claims that wait for some keys, and returns the keys that do not fit into this commit.
func Serve(x *state.Txn, keys []string) (rest []string) {
	if servesOnlyFreeKeys(x) {
		return serveFreeKeys(x, keys)
	}
	s := server{x: x, patterns: x.PatternWaits(), keys: keys}
	for len(s.keys) > 0 && s.serve(s.keys[0]) {
		s.keys = s.keys[1:]
	}
	return s.keys
}

// mayEndAWait tells whether a waiting claim may care that the lease of a key has changed to l. None cares about a renewal, for
// example.
func mayEndAWait(x *state.Txn, key string, l *boardpb.Lease) bool {
	switch l.Status() {
	case boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
		return leaseinfo.Audience(l) != "" && x.AwaitedByName(key)
	case boardpb.ItemStatus_ITEM_STATUS_READY:
		return x.AwaitedByPattern(key) || x.AwaitedByName(key)
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		return x.AwaitedByName(key) && x.LeaseBefore(key).GetGeneration() != l.Generation
	}
	return x.AwaitedByName(key)
}

// server gives each waiting claim the answer that a new claim would get, unless a new claim would have to wait too.
type server struct {
	x        *state.Txn
	patterns state.PatternWaits
	// keys are still to serve. The first stays until it is finished, and a grant appends its keys, so a key may come twice.
	keys   []string
	grants int // never more than state.GrantsPerCommit
}

// serve goes through the claims that wait for one key, by name or by pattern, the oldest first. It returns false if the commit
// reaches its limit of grants before that is done.
func (s *server) serve(key string) (finished bool) {
	x := s.x
	named := x.WaitsNaming(key) // the claims by name that are still to be tried
	for {
		// w is the claim to try next. It starts as the oldest claim by pattern, whoever has made it.
		w := s.patterns.First(key, "")
		if w == nil && len(named) == 0 {
			return true
		}
		l := x.Lease(key)
		// An item has an audience if only some may claim it, such as its assignee. Then only their waits count.
		if leaseinfo.Audience(l) != "" && !planted.Bug("M50") {
			w = s.patterns.First(key, leaseinfo.Audience(l))
		}
		// If not even that audience may claim the item now, no ordinary claim by pattern gets it. There is one exception: despite
		// a spent budget, a worker may get the item in order to store work that is already finished.
		if anyClaimant, _ := leaseinfo.CutDiskLimits(leaseinfo.Audience(l)); !x.Claimable(l, anyClaimant) {
			w = waitToFinish(x, l)
		}
		// A waiting claim by name is skipped if it has ended meanwhile, or if the key's holder blocks it.
		for len(named) > 0 && (keepsOut(l, named[0]) || x.Wait(named[0].Number) == nil) {
			named = named[1:]
		}
		if len(named) > 0 && (w == nil || named[0].Number < w.Number) {
			w, named = named[0], named[1:]
		}
		if w == nil {
			return true
		}
		if s.grants == state.GrantsPerCommit {
			return false
		}
		if attempt(x, w, key) {
			s.grants++
			// Serve the granted keys again, because other claims from the new holder's loop (its session) may wait for them
			// too.
			s.keys = append(s.keys, state.ClaimedKeys(w.Claim)...)
		}
	}
}

// keepsOut tells whether a lease blocks a waiting claim. It does not block a claim from the holder's own loop, which
// renews it, nor a takeover under the holder's name, which ends it.
func keepsOut(l *boardpb.Lease, w *boardpb.Wait) bool {
	if l.GetState() != held || l.Loop == w.Loop {
		return false
	}
	takesOver := w.Claim.Takeover && l.Owner == state.Waiter(w)
	return !takesOver
}

// attempt runs a waiting claim again now that a key has changed, and tells whether the claim was granted. If the obstacle that
// it meets may go away by itself (see passes), the claim goes on waiting. Otherwise it gets its answer.
func attempt(x *state.Txn, w *boardpb.Wait, key string) (ok bool) {
	c := command(x, w)
	credential, r := credentialOfWait(x, w)
	c.Actor.Credential = credential // its scope decides what the grant shows
	x.As(c, func() {
		switch {
		// The credential with which the claim began to wait is no longer accepted.
		case r != nil:
		case w.Next != nil && passesBudget(x, w, x.Lease(key)):
			r = grantToFinish(x, w.Next, key)
		case w.Next != nil:
			r = grantOrPassOver(x, w.Next, key, state.Pattern{}, nil)
		case len(w.Claim.Keys) > 1 && !waitsMayGetSomeKeys(x):
			r = claimAllOrNone(x, w.Claim)
		default:
			r = claimNow(x, w.Claim)
		}
		if !passes(r) {
			conclude(x, w, r)
			ok = r.Outcome == boardpb.Outcome_OUTCOME_OK
		}
	})
	return ok
}

// claimAllOrNone checks the limits before it grants the first key. A waiting claim shares its commit
// with another command, so a refusal cannot discard what it has staged.
func claimAllOrNone(x *state.Txn, o *boardpb.Claim) *boardpb.Result {
	if r := inTheWay(x, o); r != nil {
		return r
	}
	me := callerOf(x)
	holds := x.Loop(me.loop).GetHolds()
	for _, key := range o.Keys {
		if l := x.Lease(key); l != nil && me.holds(l) {
			continue
		}
		holds++
		if holds > state.MaxLeases {
			return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_LEASES, Key: key, Got: state.MaxLeases, Limit: state.MaxLeases}
		}
	}
	// Make room for the keys that have no lease record yet. That may drop the record of another of the keys, so repeat it until
	// their number stays the same.
	for made := 0; ; {
		unrecorded := slices.DeleteFunc(slices.Clone(o.Keys), func(key string) bool { return x.Lease(key) != nil })
		if len(unrecorded) == made {
			return claimNow(x, o)
		}
		made = len(unrecorded)
		if r := RoomFor(x, unrecorded[0], uint64(made)*state.LeaseBytes); r != nil {
			return r
		}
	}
}

// byUrgency orders keys so that waiting claims get the items that new claims would get.
func byUrgency(changed []state.ChangedLease) []string {
	type item struct {
		key      string
		priority uint32
		position uint64
	}
	items := make([]item, len(changed))
	for i, c := range changed {
		items[i] = item{c.Key, state.Priority(c.Lease), c.Lease.GetQueuePos()}
	}
	slices.SortFunc(items, func(a, b item) int {
		if order := cmp.Or(cmp.Compare(a.priority, b.priority), cmp.Compare(a.position, b.position)); order != 0 {
			return order
		}
		return cmp.Compare(a.key, b.key)
	})
	return namesOf(items, func(it item) string { return it.key })
}

func matches(pattern, key string) bool {
	p, _ := state.ParsePattern(pattern) // checked when it was claimed
	return p.Match(key)
}
