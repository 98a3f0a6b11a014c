package state

import "hash/maphash"

// Stamp is the log index that the board shows. A record that is stored later gets a higher stamp, as long as instance
// stays the same. That changes whenever the board is created, loaded or replaced.
func (b *Board) Stamp() (at uint64, instance maphash.Seed) { return b.at, b.seed }

// Stamps lists the records of a table in the order of their ids, a few at a time, with the log index at which each
// was last stored. A cache can so find every change, also one without an event, at no cost to writers.
func (b *Board) Stamps(table string, each func(ids []string, stamps []uint64)) {
	switch table {
	case "entry":
		listStamps(entryTable.in(b.published), b.at, each)
	case "lease":
		listStamps(leaseTable.in(b.published), b.at, each)
	case "spared":
		listStamps(sparedTable.in(b.published), b.at, each)
	case "invalidation":
		listStamps(markTable.in(b.published), b.at, each)
	case "posted":
		listStamps(messageTable.in(b.published), b.at, each)
	case "file":
		listStamps(fileTable.in(b.published), b.at, each)
	default:
		panic("state: no stamps for the table " + table)
	}
}

// listStamps follows the pointers of many records in short loops, so that their cache misses overlap.
func listStamps[V any](x Index[V], at uint64, each func(ids []string, stamps []uint64)) {
	if x.tree == nil {
		return
	}
	const together = 128
	var records [together]*Record[V]
	var heads [together]*version[V]
	ids, stamps, n := make([]string, together), make([]uint64, together), 0
	flush := func() {
		for i, r := range records[:n] {
			heads[i] = r.head.Load()
		}
		shown := 0
		for i, v := range heads[:n] {
			for v != nil && v.at() > at {
				v = v.older.Load()
			}
			if v != nil && !v.gone() {
				ids[shown], stamps[shown] = ids[i], v.stamp
				shown++
			}
		}
		each(ids[:shown], stamps[:shown])
		n = 0
	}
	x.tree.Scan(func(id string, r *Record[V]) bool {
		ids[n], records[n] = id, r
		if n++; n == together {
			flush()
		}
		return true
	})
	flush()
}
