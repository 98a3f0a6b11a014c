package state

import boardpb "raftboard/fsm/pb"

// A full board makes room by giving up versions that newer ones have replaced, in the order in which they were replaced. This
// file keeps two lists in that order. board.old has the versions that may be given up. board.named has the "named" ones: those
// that an item still refers to, for example as its input or its result (see key_versions_retained.go).

// leaseSource gives the committed lease of a key, or nil.
type leaseSource func(key string) *boardpb.Lease

// followVersions updates board.old and board.named after a key has changed from old to k. Either may be nil. The versions of a
// key that has been appended to are in neither list.
func (b *board) followVersions(key string, old, k *Key, lease leaseSource) {
	var newestBefore uint64
	var lostTombstone bool
	if old != nil && !old.HasAppended() {
		newestBefore = old.newest().Version
		lostTombstone = b.unlistDropped(key, old, k)
	}
	if k == nil || k.HasAppended() || !b.setLike(key) {
		return
	}
	b.listReplaced(key, k, newestBefore, lease)
	// An item of feature level 1 does not record which version is its input. The first version after the last tombstone is taken
	// for it. So when a tombstone is dropped, the oldest version may belong in the other list.
	if lostTombstone && len(k.versions) > 1 {
		b.refile(key, k, 0, lease)
	}
}

// unlistDropped takes the versions of old that k has dropped out of both lists, or all of them if k has been appended to. It tells
// whether the last one taken out was a tombstone, the record of a delete.
func (b *board) unlistDropped(key string, old, k *Key) (lostTombstone bool) {
	gone := old.droppedIn(k)
	if k.HasAppended() {
		gone = old.versions // none of its versions may be given up any more
	}
	// The newest version of old had not been replaced, so it is in neither list.
	gone = gone[:min(len(gone), len(old.versions)-1)]
	for i, e := range gone {
		r := replaced{old.versions[i+1].Rev, e.Version, b.keyRef(key)}
		if !b.old.Delete(r) {
			b.named.Delete(r)
		}
		lostTombstone = e.Deleted
	}
	return lostTombstone
}

// listReplaced enters each version of k that the change has replaced into the right list. newestBefore is the newest version
// before the change.
func (b *board) listReplaced(key string, k *Key, newestBefore uint64, lease leaseSource) {
	for i := len(k.versions) - 2; i >= 0; i-- {
		b.meter.spend(1)
		successor := k.versions[i+1]
		r := replaced{successor.Rev, k.versions[i].Version, b.keyRef(key)}
		justReplaced := successor.Version > newestBefore
		switch {
		case justReplaced && b.isNamed(key, k, i, lease):
			b.named.Set(r)
		case justReplaced:
			b.old.Set(r)
		case k.deleted() > newestBefore && b.named.Len() > 0: // the key was just deleted, so no earlier version stays named
			b.refile(key, k, i, lease)
		default:
			return // this version and the older ones are in the right list already
		}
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

// oldestFirst calls each for all that this Txn may give up, starting at x.oldFrom. That is board.old, which also lists the earlier
// states of leases and phases.
func (x *Txn) oldestFirst(each func(replaced) bool) {
	if dropsNamedVersions(x) && x.b.named.Len() > 0 {
		x.oldestFirstWithNamed(each)
		return
	}
	x.b.old.Ascend(x.oldFrom, each)
}
