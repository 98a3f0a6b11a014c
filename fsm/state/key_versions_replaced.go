package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// A full board makes room by giving up versions that newer ones have replaced, in the order in which they were replaced. This
// file keeps two lists in that order. board.old has the versions that may be given up. board.named has the "named" ones: those
// that an item still refers to, for example as its input or its result (see key_versions_retained.go).

// leaseSource gives the committed lease of a key, or nil.
type leaseSource func(key string) *boardpb.Lease

// followVersions updates board.old and board.named after a key has changed from old to k. Either may be nil. The versions of a
// key that has been appended to are in neither list.
func (b *board) followVersions(key string, old, k *Key, lease leaseSource) {
	// known is the newest version before the change. lostTombstone says that the last version dropped was the record of a delete.
	known, lostTombstone := uint64(0), false
	if old != nil && !old.HasAppended() {
		known = old.newest().Version
		gone := old.droppedIn(k)
		if k.HasAppended() {
			gone = old.versions // none of its versions may be given up any more
		}
		// The newest version of old had not been replaced, so it is in neither list.
		for i, e := range gone[:min(len(gone), len(old.versions)-1)] {
			r := replaced{old.versions[i+1].Rev, e.Version, b.keyRef(key)}
			if !b.old.Delete(r) {
				b.named.Delete(r)
			}
			lostTombstone = e.Deleted
		}
	}
	if k == nil || k.HasAppended() || !b.setLike(key) {
		return
	}
	// Each iteration handles version i-1, which version i has replaced. The first two cases enter a newly replaced version.
	for i := len(k.versions) - 1; i > 0; i-- {
		b.meter.spend(1)
		switch r := (replaced{k.versions[i].Rev, k.versions[i-1].Version, b.keyRef(key)}); {
		case k.versions[i].Version > known && b.isNamed(key, k, i-1, lease):
			b.named.Set(r)
		case k.versions[i].Version > known:
			b.old.Set(r)
		case k.deleted() > known && b.named.Len() > 0: // the key was just deleted, so no earlier version stays named
			b.refile(key, k, i-1, lease)
		default:
			i = 0 // ends the loop: the older versions are in the right list already
		}
	}
	// An item of feature level 1 does not record its input, which counts as the first version after the last tombstone. With that
	// tombstone dropped, the oldest version must be judged again.
	if lostTombstone && len(k.versions) > 1 {
		b.refile(key, k, 0, lease)
	}
}

func (b *board) isNamed(key string, k *Key, i int, lease leaseSource) bool {
	return leaseTable.on(b).len() > 0 && isNamed(k, key, k.versions[i].Version, k.versions[i].writtenFor, lease)
}

// refile moves the replaced version at index i between board.old and board.named, if it is in the wrong one.
func (b *board) refile(key string, k *Key, i int, lease leaseSource) {
	from, to := &b.named, &b.old
	if b.isNamed(key, k, i, lease) {
		from, to = to, from
	}
	if r := (replaced{k.versions[i+1].Rev, k.versions[i].Version, b.keyRef(key)}); from.Delete(r) {
		to.Set(r)
	}
}

// followNames refiles the versions that an item has begun or ceased to name. own is the item's own key.
func (b *board) followNames(item string, own *Key, old, l *boardpb.Lease) {
	changedNames(item, own, old, l, func(key string, version uint64) {
		if k := b.key(key); version < k.NewestVersion() && k.Retains(version) {
			b.refile(key, k, k.Find(version), b.lease)
		}
	})
}

// oldestFirst calls each for the replaced versions, and the earlier states of leases and phases, that this Txn may give up,
// starting at x.oldFrom. Below feature level 3 that includes the named versions, so it then merges the two lists.
func (x *Txn) oldestFirst(each func(replaced) bool) {
	if x.AtLevel(Level3) || x.b.named.Len() == 0 {
		x.b.old.Ascend(x.oldFrom, each)
		return
	}
	from, more := x.oldFrom, true // from is where the walk through board.named continues
	namedBefore := func(end replaced) {
		x.b.named.Ascend(from, func(r replaced) bool {
			if r.Before(end) {
				more = each(r)
			}
			return more && r.Before(end)
		})
		from = end
	}
	x.b.old.Ascend(from, func(r replaced) bool {
		namedBefore(r)
		more = more && each(r)
		return more
	})
	if more {
		namedBefore(replaced{by: math.MaxUint64})
	}
}
