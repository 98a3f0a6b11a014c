package state

import boardpb "raftboard/fsm/pb"

// followVersions keeps the orders of replaced versions of set-like keys.
func (b *board) followVersions(key string, old, k *Key) {
	known, lostTombstone := uint64(0), false
	if old != nil && !old.HasAppended() {
		known = old.newest().Version
		gone := old.droppedIn(k)
		if k.HasAppended() {
			gone = old.versions // none of its versions may be given up any more
		}
		for i, e := range gone[:min(len(gone), len(old.versions)-1)] {
			r := replaced{old.versions[i+1].Rev, e.Version, key}
			if _, found := b.old.Delete(r); !found {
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
		switch r := (replaced{k.versions[i].Rev, k.versions[i-1].Version, key}); {
		case k.versions[i].Version > known && b.isNamed(key, k, i-1):
			b.named.Load(r)
		case k.versions[i].Version > known:
			b.old.Load(r)
		case k.deleted() > known && b.named.Len() > 0: // nothing before a new tombstone is named
			b.refile(key, k, i-1)
		default:
			i = 0
		}
	}
	if lostTombstone && len(k.versions) > 1 { // it told which version posted an item of feature level 1
		b.refile(key, k, 0)
	}
}

func (b *board) isNamed(key string, k *Key, i int) bool {
	return leaseTable.on(b).len() > 0 && isNamed(k, key, k.versions[i].Version, k.versions[i].writtenFor(), b.lease)
}

// refile moves a replaced version to the order that it now belongs to, if it is in the other one.
func (b *board) refile(key string, k *Key, i int) {
	from, to := b.named, b.old
	if b.isNamed(key, k, i) {
		from, to = to, from
	}
	if r, found := from.Delete(replaced{k.versions[i+1].Rev, k.versions[i].Version, key}); found {
		to.Set(r)
	}
}

// followNames refiles the versions that an item has begun or ceased to name.
func (b *board) followNames(item string, old, l *boardpb.Lease) {
	changedNames(item, oldKeyOf(b, item), old, l, func(key string, version uint64) {
		if k := oldKeyOf(b, key); k.Retains(version) && version < k.NewestVersion() {
			b.refile(key, k, k.Find(version))
		}
	})
}

// oldestFirst calls each for what this Txn may give up, from x.oldFrom on. Below feature level 3 that
// includes the versions that items name.
func (x *Txn) oldestFirst(each func(replaced) bool) {
	if x.AtLevel(Level3) || x.b.named.Len() == 0 {
		x.b.old.Ascend(x.oldFrom, each)
		return
	}
	old, named := x.b.old.Iter(), x.b.named.Iter()
	defer old.Release()
	defer named.Release()
	for hasOld, hasNamed := old.Seek(x.oldFrom), named.Seek(x.oldFrom); hasOld || hasNamed; {
		next, has := &old, &hasOld
		if !hasOld || hasNamed && named.Item().before(old.Item()) {
			next, has = &named, &hasNamed
		}
		if !each(next.Item()) {
			return
		}
		*has = next.Next()
	}
}
