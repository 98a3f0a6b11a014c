package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// A full board makes room by giving up replaced versions, the one that was replaced first going first. This file keeps
// them in that order. board.old has those that may go, and board.named those that an item still names as its input or
// its result (see key_versions_retained.go).

// leaseSource gives the committed lease of a key, or nil.
type leaseSource func(key string) *boardpb.Lease

// followVersions updates both orders after a key has changed from old to k. A key that has been appended to is in neither.
func (b *board) followVersions(key string, old, k *Key, lease leaseSource) {
	known, lostTombstone := uint64(0), false
	if old != nil && !old.HasAppended() {
		known = old.newest().Version
		gone := old.droppedIn(k)
		if k.HasAppended() {
			gone = old.versions // none of its versions may be given up any more
		}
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
	for i := len(k.versions) - 1; i > 0; i-- {
		b.meter.spend(1)
		switch r := (replaced{k.versions[i].Rev, k.versions[i-1].Version, b.keyRef(key)}); {
		case k.versions[i].Version > known && b.isNamed(key, k, i-1, lease):
			b.named.Set(r)
		case k.versions[i].Version > known:
			b.old.Set(r)
		case k.deleted() > known && b.named.Len() > 0: // nothing before a new tombstone is named
			b.refile(key, k, i-1, lease)
		default:
			i = 0
		}
	}
	if lostTombstone && len(k.versions) > 1 { // for an item of feature level 1, that tombstone told which version is its input
		b.refile(key, k, 0, lease)
	}
}

func (b *board) isNamed(key string, k *Key, i int, lease leaseSource) bool {
	return leaseTable.on(b).len() > 0 && isNamed(k, key, k.versions[i].Version, k.versions[i].writtenFor, lease)
}

// refile moves a replaced version to the order that it now belongs to, if it is in the other one.
func (b *board) refile(key string, k *Key, i int, lease leaseSource) {
	from, to := &b.named, &b.old
	if b.isNamed(key, k, i, lease) {
		from, to = to, from
	}
	if r := (replaced{k.versions[i+1].Rev, k.versions[i].Version, b.keyRef(key)}); from.Delete(r) {
		to.Set(r)
	}
}

// followNames refiles the versions that an item has begun or ceased to name.
func (b *board) followNames(item string, own *Key, old, l *boardpb.Lease) {
	changedNames(item, own, old, l, func(key string, version uint64) {
		if k := b.key(key); version < k.NewestVersion() && k.Retains(version) {
			b.refile(key, k, k.Find(version), b.lease)
		}
	})
}

// oldestFirst calls each for the versions and states that this Txn may give up, from x.oldFrom on. Below feature level 3
// that includes the versions that items name.
func (x *Txn) oldestFirst(each func(replaced) bool) {
	if x.AtLevel(Level3) || x.b.named.Len() == 0 {
		x.b.old.Ascend(x.oldFrom, each)
		return
	}
	from, more := x.oldFrom, true // where the named ones go on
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
