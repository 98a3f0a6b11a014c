package board

import (
	"cmp"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
	"raftboard/internal/testing/planted"
)

// A claim that finds nothing can wait on the board, for keys by name or for any item of a pattern. To serve a waiting
// claim is to run it again after a change, and to store its answer unless it must go on waiting.

// ServeChanged answers the claims that wait for keys whose leases this Txn changed, those that wait longest
// first. It runs after the last operation of a command, in its commit. What GrantsPerCommit leaves is
// returned: it belongs into commits of its own, with Serve, before anything else runs.
func ServeChanged(x *state.Txn) (rest []string) {
	if !x.AtLevel(state.Level3) {
		return serveFreeKeys(x, x.ChangedLeases())
	}
	if x.Unsettled() { // all waits get their turn when it has settled
		return nil
	}
	keys := byUrgency(slices.DeleteFunc(x.LeaseChanges(), func(c state.ChangedLease) bool { return !mayEndAWait(x, c.Key, c.Lease) }))
	if len(keys) == 0 || DefersServing(x) || x.TakeTurns(keys) {
		return keys
	}
	return Serve(x, keys)
}

// Serve answers the claims that wait for some keys, and returns the keys that do not fit into this commit.
func Serve(x *state.Txn, keys []string) (rest []string) {
	if !x.AtLevel(state.Level3) {
		return serveFreeKeys(x, keys)
	}
	s := server{x: x, patterns: x.PatternWaits(), keys: keys}
	for len(s.keys) > 0 && s.serve(s.keys[0]) {
		s.keys = s.keys[1:]
	}
	return s.keys
}

// mayEndAWait leaves out the changes that no waiting claim cares about, such as a renewal.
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

// server gives each waiting claim the answer that a new claim would get, once that is not to wait.
type server struct {
	x        *state.Txn
	patterns state.PatternWaits
	keys     []string // still to serve
	grants   int
}

// serve goes through the waits for one key. It returns false if the commit is full first.
func (s *server) serve(key string) (finished bool) {
	x, named := s.x, s.x.WaitsNaming(key)
	for {
		w := s.patterns.First(key, "")
		if w == nil && len(named) == 0 {
			return true
		}
		l := x.Lease(key)
		if leaseinfo.Audience(l) != "" && !planted.Bug("M50") {
			w = s.patterns.First(key, leaseinfo.Audience(l))
		}
		if anyClaimant, _ := leaseinfo.CutDiskLimits(leaseinfo.Audience(l)); !x.Claimable(l, anyClaimant) {
			w = waitToFinish(x, l)
		}
		// A waiting claim that was ended meanwhile, or that the holder keeps out, has no turn.
		for len(named) > 0 && (keepsOut(l, named[0]) || x.Wait(named[0].Number) == nil) {
			named = named[1:]
		}
		if len(named) > 0 && (w == nil || named[0].Number < w.Number) {
			w, named = named[0], named[1:]
		}
		if w == nil || s.grants == state.GrantsPerCommit {
			return w == nil
		}
		if attempt(x, w, key) {
			s.grants++
			s.keys = append(s.keys, state.ClaimedKeys(w.Claim)...) // their new holder's loop may wait for them too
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

// attempt runs a waiting claim again now that a key changed, and tells whether it was granted. If
// what is in its way may still go, it waits on.
func attempt(x *state.Txn, w *boardpb.Wait, key string) (ok bool) {
	c := command(x, w)
	credential, r := credentialOfWait(x, w)
	c.Actor.Credential = credential // its scope decides what the grant shows
	x.As(c, func() {
		switch {
		case r != nil:
		case w.Next != nil && passesBudget(x, w, x.Lease(key)):
			r = grantToFinish(x, w.Next, key)
		case w.Next != nil:
			r = grantOrPassOver(x, w.Next, key, state.Pattern{}, nil)
		case len(w.Claim.Keys) > 1 && x.AtLevel(state.Level3):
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
		if holds++; holds > state.MaxLeases {
			return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_LEASES, Key: key, Got: state.MaxLeases, Limit: state.MaxLeases}
		}
	}
	for made := 0; ; { // making room may drop the record of another one of the keys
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
