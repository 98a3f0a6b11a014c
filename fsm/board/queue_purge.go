package board

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation purge. The results that it removes may be under any key.
var purgeOp = newOp(operation[*boardpb.Purge]{level: state.Level2, role: queueAdmins, surface: leaseSurface, flags: alsoKV | says,
	usesLevel3: (*boardpb.Purge).GetCancelled, check: checkPurge, recall: recallTally, apply: purge,
	usesLevel7: func(o *boardpb.Purge) bool { return strings.HasSuffix(o.GetAfter(), atKeyAgain) },
	reach:      func(o *boardpb.Purge) Reach { return Reach{Keys: []string{o.Pattern}, Whole: !o.KeepResults} }})

// atKeyAgain follows the key in the answer to a step that has not finished with that key.
const atKeyAgain = " "

// purge removes finished items with their results. If the pattern meets no namespace of items but one of owned keys, it removes
// those keys instead. One call is a step of bounded size: if it stops early, the answer's Key says where the next step goes on
// (o.After).
func purge(x *state.Txn, o *boardpb.Purge) *boardpb.Result {
	pattern, _ := state.ParsePattern(o.Pattern) // checked before
	p := purger{x: x, dryRun: o.DryRun, tally: &boardpb.Tally{}}
	walk, consider := x.LeaseKeys, func(key string) (finished bool) { p.considerItem(key, o); return true }
	// A done item keeps no other, so only the other purges have to look at keepers.
	if o.State != done && !state.PurgesKeepChildrenOfPurged(x) {
		keepers := &keeperSearch{purger: p, op: o, stays: map[string]bool{},
			selects: func(l *boardpb.Lease) bool { return pattern.Match(l.Key) && p.hasWantedEnding(l, o) }}
		consider = keepers.consider
		// The searches are charged last. Otherwise a long chain would use up the budget of each step before it has removed much.
		defer func() { x.Budget().Spend(limits.ReadWork * keepers.reads) }()
	}
	if _, r := leasedSpaces(x.Schema(), pattern); r != nil {
		if !slices.ContainsFunc(x.Schema().Meets(pattern), isOwned) {
			return r
		}
		// Only an operator may delete the keys of other owners.
		if !state.HasRole(x.Command().Actor, boardpb.Role_ROLE_OPERATOR) {
			return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "operator"}
		}
		walk, consider = x.EntryKeys, func(key string) (finished bool) { p.considerResult(key, o); return true }
	}
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: p.tally}
	isFirstRealStep := !o.DryRun && o.After == ""
	// An item that is posted to run after a pattern waits until at least one item has matched that pattern. Items that
	// retention has removed still count as matches, but from feature level 4 on, purged ones do not. EndRun makes the former
	// stop counting too, so that the next run of a pipeline does not start early.
	if isFirstRealStep && (o.State == done || o.Cancelled) {
		alsoDone := o.State == done
		x.EndRun(pattern, x.Wall()-o.OlderThanMs, alsoDone)
	}
	from := start(pattern, o.After)
	if key, again := strings.CutSuffix(o.After, atKeyAgain); again {
		from = max(pattern.Prefix(), key)
	}
	scanned := 0
	walk(from, func(key string) bool {
		if !strings.HasPrefix(key, pattern.Prefix()) {
			return false
		}
		if state.IsLock(key) {
			return true
		}
		if pattern.Match(key) {
			x.Budget().Spend(limits.ReadWork)
			if !consider(key) {
				out.Key = key + atKeyAgain
				return false
			}
		}
		scanned++
		if scanned == state.PurgeScan || p.isFull() {
			out.Key = key
		}
		return out.Key == ""
	})
	return out
}

// RemoveExpired removes a bounded number of the done items that their namespaces no longer keep.
func RemoveExpired(x *state.Txn) {
	// The board still has follow-up work from earlier commands, or this log entry has done all the work that it may. The items
	// stay due, so a later tick of the clock removes them.
	if x.Unsettled() || x.Budget().Spent() {
		return
	}
	p := purger{x: x, byRetention: true, tally: &boardpb.Tally{}}
	for _, key := range x.Expired(state.ExpiredPerStep) {
		// Remove the item unless it is "spared": kept for now, because an item that comes after it waits for its files.
		if !x.SpareExpired(x.Lease(key)) {
			p.removeItem(x.Lease(key), x.Space(key).KeepResults)
		}
		if x.Budget().Spent() {
			return
		}
	}
	// Spared items that nobody waits for any more become due for removal again.
	x.ReturnSpared()
}

// RemoveSpared removes an expired item that RemoveExpired has kept so far.
func RemoveSpared(x *state.Txn, key string) {
	x.Budget().Spend(4 * limits.ChangeWork)
	purger{x: x, byRetention: true, tally: &boardpb.Tally{}}.removeItem(x.Lease(key), x.Space(key).KeepResults)
}

func isOwned(s *state.Space) bool { return s != nil && s.Mode == boardpb.Mode_MODE_OWNED }

// purger removes keys and counts them.
type purger struct {
	x           *state.Txn
	dryRun      bool           // it counts what it would remove, and removes nothing
	byRetention bool           // never beside dryRun; the tally then has no bytes
	reason      string         // of its delete events; "": reasonPurged
	tally       *boardpb.Tally // never nil, and shared by all copies of the purger
}

// oldEnough goes by wall time, because that is what the caller sees in listings.
func (p purger) oldEnough(wallMs int64, o *boardpb.Purge) bool {
	return max(0, p.x.Wall()-wallMs) >= o.OlderThanMs
}

// isFull tells whether the step has removed as much as it may.
func (p purger) isFull() bool {
	perStep := uint64(cmp.Or(p.x.Budget().StepItems, state.PurgePerStep))
	return p.tally.Purged+p.tally.PurgedResults >= perStep || p.x.Budget().Spent()
}

func (p purger) hasWantedEnding(l *boardpb.Lease, o *boardpb.Purge) bool {
	return l.State == o.State && l.Cancelled == o.Cancelled && p.oldEnough(l.EndedWallMs, o)
}

func (p purger) willBeNeeded(l *boardpb.Lease) bool {
	return l.ExpectedDependents > 0 && backlogUnderWay(p.x)
}

func (p purger) isNeeded(l *boardpb.Lease) bool {
	return l.Dependents > 0 || p.willBeNeeded(l) || p.x.KeptFor(l.Key) != ""
}

func (p purger) considerItem(key string, o *boardpb.Purge) {
	switch l := p.x.Lease(key); {
	case !p.hasWantedEnding(l, o):
	case p.isNeeded(l):
		p.tally.Needed++
	default:
		p.x.Budget().Spend(2 * limits.ChangeWork)
		p.removeItem(l, o.KeepResults)
	}
}

// considerResult removes an owned key if all the items for which its versions were written are in the state that the purge
// selects. A version that was written for no item, or for an item that is gone, counts as one of a done item.
func (p purger) considerResult(key string, o *boardpb.Purge) {
	if o.KeepResults || !isOwned(p.x.Space(key)) {
		return
	}
	if e := p.x.Key(key).NewestHeader(); !p.x.Key(key).Live() || !p.oldEnough(e.WallMs, o) {
		return
	}
	needed := p.x.KeptFor(key) != ""
	otherState := p.x.AnyHeader(key, func(e *boardpb.Entry) bool {
		itemState, cancelled := done, false
		if l := itemOfWork(p.x, e); l != nil {
			itemState, cancelled = l.State, l.Cancelled
			needed = needed || p.isNeeded(l)
		}
		return itemState != o.State || cancelled != o.Cancelled
	})
	if otherState {
		return
	}
	if needed {
		p.tally.Needed++
		return
	}
	p.tally.PurgedResults++
	if !p.dryRun {
		p.x.NoteLostResults(key)
	}
	p.remove(key)
}

// itemOfWork returns the item for which a version was written, or nil if there was none or it is gone.
func itemOfWork(x *state.Txn, e *boardpb.Entry) *boardpb.Lease {
	l := x.Lease(e.ForClaim.GetKey())
	if l == nil || l.State != held && x.Key(l.Key).Deleted() {
		return nil
	}
	if !mayHaveMadeAttempt(l, e.ForClaim.Generation) && !state.ItemsInheritByKey(x) { // it is of an earlier item under that key
		return nil
	}
	return l
}

// mayHaveMadeAttempt tells whether the attempt of a generation can be one at the item l. An item lists all its attempts until its
// list is full.
func mayHaveMadeAttempt(l *boardpb.Lease, generation uint64) bool {
	isRunning := l.State == held && l.Generation == generation
	isListed := slices.ContainsFunc(l.Previous, func(p *boardpb.Previous) bool { return p.Generation == generation })
	return isRunning || isListed || len(l.Previous) == state.MaxPrevious
}

func (p purger) removeItem(l *boardpb.Lease, keepResults bool) {
	if !keepResults {
		for _, key := range resultKeys(p.x, l) {
			p.tally.PurgedResults++
			p.remove(key)
		}
	}
	p.tally.Purged++
	p.remove(l.Key)
	if !p.dryRun {
		p.x.Budget().Spend(limits.ReadWork * len(l.Needs))
		p.x.CountRemovedItem(l, p.byRetention)
	}
}

// remove removes a key and emits a delete event for it, so that whoever mirrors the board from its feed drops the key too.
func (p purger) remove(key string) {
	if !p.byRetention { // retention answers no caller, so it need not count bytes
		p.tally.PurgedBytes += p.x.KeyBytes(key)
	}
	if p.dryRun {
		return
	}
	p.x.Budget().Spend(limits.ReadWork * p.x.AttachmentCount(key))
	ev := p.x.NewEvent()
	ev.Kind, ev.Surface, ev.Key, ev.Reason = boardpb.Kind_KIND_DELETE, boardpb.Surface_SURFACE_KV, key, cmp.Or(p.reason, reasonPurged)
	ev.PriorVersion = p.x.Key(key).NewestVersion()
	ev.Version = p.x.Remove(key)
	p.x.Emit(ev)
}

// mayBePurged tells whether the board may have removed keys without a trace, so that an unknown key may once have existed.
func mayBePurged(b *state.Board) bool {
	return !remembersEveryKey(b) && b.Head().GetForgottenRev() > 0
}

// reasonPurged marks the delete event of a key that left no tombstone.
const reasonPurged = "purged"

// resultKeys lists the owned keys that hold the result or partial work of an item, and nothing else.
func resultKeys(x *state.Txn, l *boardpb.Lease) (keys []string) {
	refs := []string{l.ResultRef, l.Retried.GetResultRef()}
	for _, p := range l.Previous {
		refs = append(append(refs, p.PartialRefs...), p.OutdatedRefs...)
	}
	stays := func(e *boardpb.Entry) bool { return e.Keep || e.ForClaim.GetKey() != l.Key }
	for _, ref := range refs {
		key, _, _ := strings.Cut(ref, "@")
		isOwnedResult := key != l.Key && x.Key(key).Live() && isOwned(x.Space(key))
		if isOwnedResult && !slices.Contains(keys, key) && !x.AnyHeader(key, stays) {
			keys = append(keys, key)
		}
	}
	return keys
}

func checkPurge(o *boardpb.Purge) *boardpb.Result {
	switch _, r := parsePattern("pattern", o.Pattern); {
	case r != nil:
		return r
	case o.State != done && o.State != parked:
		return bad("state", "only done or parked items can be purged; name one of the two")
	case o.Cancelled && o.State != parked:
		return bad("state", "cancelled items have the state parked; name that one")
	case o.OlderThanMs < 0:
		return bad("older_than_ms", "%d ms; give 0 or more", o.OlderThanMs)
	case o.After != "":
		return checkAfter(state.CheckKey(strings.TrimSuffix(o.After, atKeyAgain)))
	}
	return nil
}
