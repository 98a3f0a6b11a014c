package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// The records of a namespace with keep_ms expire by age. This file keeps board.aging, which orders them by the wall time at which
// they fall due. Age goes by wall time because that is the time which readers see, and the only one that means the same after a
// restore or a night without power.
//
// The order is derived. It has one element for each of these:
//   - the oldest version of a key, since a history has no gaps and so loses its versions in order;
//   - a spared version (see key_versions_retained.go);
//   - a finished item, which takes its own key with it, and the lease record of a key that is no item;
//   - an invalidation.

const (
	// MinKeepMs is the least keep_ms. It catches a number that was meant as days.
	MinKeepMs = 1000

	// expiryGrainMs rounds the times at which records fall due, so that a busy board removes them in batches.
	expiryGrainMs = 1000

	agingMemory = 64 // the price of an element of board.aging

	ofMark uint64 = math.MaxUint64 // in place of a version, as ofLease is for an item
)

// DueWallMs is when a record of this namespace falls due, if it was written or finished at wallMs.
func (s *Space) DueWallMs(wallMs int64) int64 {
	return (min(max(wallMs, 0), lastWallMs) + s.GetKeepMs() + expiryGrainMs - 1) / expiryGrainMs * expiryGrainMs
}

func (s *Space) ages() bool { return s != nil && s.GetKeepMs() > 0 }

func (s *Schema) ages() bool { return s.shortestKeepMs > 0 }

// RemovesItems tells whether any namespace removes finished items by itself, by their number or by their age.
func (s *Schema) RemovesItems() bool { return s.Retains() || s.agesItems }

func (s *Schema) noteAging(space *Space) {
	if !space.ages() {
		return
	}
	if !s.ages() || space.GetKeepMs() < s.shortestKeepMs {
		s.shortestKeepMs = space.GetKeepMs()
	}
	s.agesItems = s.agesItems || space.Mode == boardpb.Mode_MODE_LEASED
}

func (b *board) listAging(space *Space, wallMs int64, version uint64, key *string, listed bool) {
	b.meter.spend(1)
	if at := (replaced{uint64(space.DueWallMs(wallMs)), version, key}); listed {
		b.aging.Set(at)
	} else {
		b.aging.Delete(at)
	}
}

// oldestAging is the version of k, which may be nil, that expires next, or nil. In a leased namespace only the history of a
// deleted item expires version by version.
func oldestAging(space *Space, k *Key) *packed {
	if k == nil || space.Mode == boardpb.Mode_MODE_LEASED && k.versions[0].Version > k.deleted() {
		return nil
	}
	return k.versions[0]
}

// followAgeOfKey updates the order after a key has changed from old to k. Either may be nil.
func (b *board) followAgeOfKey(key string, old, k *Key) {
	if !b.schema.ages() || !b.space(key).ages() {
		return
	}
	space := b.space(key)
	was, is := oldestAging(space, old), oldestAging(space, k)
	if was == is {
		return
	}
	var e boardpb.Entry
	if was != nil {
		was.readHeader(&e)
		b.listAging(space, e.WallMs, e.Version, b.keyRef(key), false)
	}
	if is != nil {
		is.readHeader(&e)
		b.listAging(space, e.WallMs, e.Version, b.keyRef(key), true)
	}
}

func (b *board) followAgeOfSpared(e *boardpb.Entry, kept bool) {
	if space := b.space(e.Key); space.ages() && space.Mode != boardpb.Mode_MODE_LEASED {
		b.listAging(space, e.WallMs, e.Version, b.keyRef(e.Key), kept)
	}
}

// IsUnfinished tells whether a lease record is of an item that may still run. A parked item may, once somebody retries it.
func IsUnfinished(l *boardpb.Lease) bool {
	return l.Status() != boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED && !isDone(l) && !l.Cancelled
}

func (b *board) followAgeOfItem(space *Space, l *boardpb.Lease, sign int) {
	if space.ages() && !IsUnfinished(l) {
		b.listAging(space, l.EndedWallMs, ofLease, b.keyRef(l.Key), sign > 0)
	}
}

// followAgeOfMark takes an invalidation, or nil.
func (b *board) followAgeOfMark(v *boardpb.Invalidation, kept bool) {
	if v == nil || !b.schema.ages() {
		return
	}
	if ref, _ := ParseRef(v.Ref); ref.Kind == RefKey && b.space(ref.Key).ages() {
		b.listAging(b.space(ref.Key), v.WallMs, ofMark, new(v.Ref), kept)
	}
}

// recountAges begins the order anew. recountLeases adds the items.
func (b *board) recountAges() {
	b.aging = replacedOrder{}
	if !b.schema.ages() {
		return
	}
	entryTable.on(b).scan(func(key string, r *Record[*Key]) bool { b.followAgeOfKey(key, nil, r.newest()); return true })
	sparedTable.on(b).scan(func(_ string, r *Record[*packed]) bool { b.followAgeOfSpared(r.newest().header(), true); return true })
	markTable.on(b).scan(func(_ string, r *Record[*boardpb.Invalidation]) bool {
		b.followAgeOfMark(r.newest(), true)
		return true
	})
}
