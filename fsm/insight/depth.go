package insight

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// depth is how many items were waiting and held at some past moment. It starts with the present counts and undoes the
// events one by one, the newest first. Where an event does not say enough, it looks at earlier states of the lease.
type depth struct {
	b             *state.Board
	waiting, held int64
	// posted has the key of each attempt whose end has been undone, but whose claim has not yet. The value says whether that
	// claim took an item out of the queue. It is false for a key that serves as a lock, which was never in the queue.
	posted     map[string]bool
	anyDeleted bool // the board has deleted a key, so the version in a completion's event may be a tombstone
}

func newDepth(b *state.Board, now *boardpb.NamespaceCounts) *depth {
	return &depth{b: b, waiting: int64(waiting(now)), held: int64(now.Held), posted: map[string]bool{},
		anyDeleted: b.Head().GetCounters().GetDeletes() > 0}
}

func (d *depth) point(wallMs int64) Point {
	return Point{WallMs: wallMs, Waiting: uint64(max(0, d.waiting)), Held: uint64(max(0, d.held))}
}

// undo changes the counts to what they were before an event.
func (d *depth) undo(ev *boardpb.Event) {
	switch ev.Kind {
	case boardpb.Kind_KIND_POST:
		if _, inAttempt := d.posted[ev.Key]; inAttempt || ev.Generation > 0 {
			// The key's first version was written under a lease, so the key was not in the queue when it was claimed.
			d.posted[ev.Key] = false
		} else {
			d.waiting--
		}
	case boardpb.Kind_KIND_REOPEN:
		if d.isPosted(ev) {
			d.waiting--
		}
	case boardpb.Kind_KIND_PARK:
		if d.isPosted(ev) {
			d.waiting++
		}
	case boardpb.Kind_KIND_CLAIM, boardpb.Kind_KIND_RECLAIM:
		d.held--
		posted, known := d.posted[ev.Key]
		if !known {
			posted = d.isPosted(ev)
		}
		if posted {
			d.waiting++
		}
		delete(d.posted, ev.Key)
	case boardpb.Kind_KIND_COMPLETE:
		d.held++
		// A key with a version counts as an item. But that version may be a tombstone if the board has deleted keys, so then
		// the lease decides.
		d.posted[ev.Key] = ev.Version > 0 && (!d.anyDeleted || d.isPosted(ev))
	case boardpb.Kind_KIND_RELEASE, boardpb.Kind_KIND_FORCE_RELEASE, boardpb.Kind_KIND_LEASE_EXPIRED, boardpb.Kind_KIND_FAIL:
		d.held++
		d.posted[ev.Key] = d.isPosted(ev)
		if d.posted[ev.Key] {
			d.waiting--
		}
	case boardpb.Kind_KIND_UNPARK:
		// This event also marks the end of a delay. A delayed item already counts as waiting, so only an item that was parked
		// changes the count. If no earlier lease is left, assume that it was parked.
		if l := d.before(ev); l == nil || l.Posted && l.State == boardpb.LeaseState_LEASE_STATE_PARKED {
			d.waiting--
		}
	case boardpb.Kind_KIND_CANCEL:
		switch {
		case ev.Holder != "":
			d.held++
		case ev.Generation == 0: // the item was never claimed, so it cannot have been parked
			d.waiting++
		case d.before(ev).Status() != parked:
			d.waiting++
		}
	case boardpb.Kind_KIND_DELETE:
		d.undoDelete(ev)
	}
}

func (d *depth) undoDelete(ev *boardpb.Event) {
	if ev.Reason != "" { // only a removal gives a reason, and a removed item was neither waiting nor held
		return
	}
	switch d.before(ev).Status() {
	case ready, delayed, blocked:
		d.waiting++
	case held:
		d.posted[ev.Key] = true
	}
}

// isPosted tells whether the key of an event was an item and not a lock. If no lease is left, it assumes an item, because
// purges remove far more items than locks.
func (d *depth) isPosted(ev *boardpb.Event) bool {
	l := d.b.At(ev.Rev).Lease(ev.Key)
	return l == nil || l.Posted
}

func (d *depth) before(ev *boardpb.Event) *boardpb.Lease { return d.b.At(ev.Rev - 1).Lease(ev.Key) }
