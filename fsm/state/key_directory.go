package state

import "strings"

// keyDirectory finds the versions of a key and its lease with one lookup. The tables of entries and of leases
// share it, and each has an ordered index of its own. Only the apply goroutine uses it.
type keyDirectory struct {
	all map[string]*keyRecords
	// recent caches the last two lookups, newest first. A command usually asks many times for one key, or for two: the item
	// that it finishes and the item that it claims next.
	recent [2]recentKey
	meter  *meter
}

type recentKey struct {
	key     string
	records *keyRecords // nil: there are none
}

// keyRecords is all that a board has under one key. At least one of its records has a value.
type keyRecords struct {
	key     string // the one copy that the indexes keep
	entries Record[*Key]
	lease   Record[storedLease]
}

// newKeyRecords returns empty records with their own copy of the key. A short key shares one allocation with the records.
func newKeyRecords(key string) *keyRecords {
	switch {
	case len(key) <= 16:
		r := new(withRoomForKey[[16]byte])
		r.key = sharedString(append(r.room[:0], key...))
		return &r.keyRecords
	case len(key) <= 32:
		r := new(withRoomForKey[[32]byte])
		r.key = sharedString(append(r.room[:0], key...))
		return &r.keyRecords
	}
	return &keyRecords{key: strings.Clone(key)}
}

type withRoomForKey[Room any] struct {
	keyRecords
	room Room
}

func entriesOf(r *keyRecords) *Record[*Key]      { return &r.entries }
func leaseOf(r *keyRecords) *Record[storedLease] { return &r.lease }

// find returns the records of a key, or nil.
func (d *keyDirectory) find(key string) *keyRecords {
	if d.recent[0].key != key {
		if d.recent[1].key != key {
			d.meter.spend(1)
			d.recent[1] = recentKey{key, d.all[key]}
		}
		d.recent[0], d.recent[1] = d.recent[1], d.recent[0]
	}
	return d.recent[0].records
}

// recall puts the result of an earlier lookup back into the cache, so that the next find need not repeat it.
func (d *keyDirectory) recall(found recentKey) { d.recent = [2]recentKey{found} }

// findOrAdd is find for a caller that is about to give the key a value.
func (d *keyDirectory) findOrAdd(key string) *keyRecords {
	r := d.find(key)
	if r == nil {
		r = newKeyRecords(key)
		d.all[r.key] = r
		d.recent[0].records = r // find has just cached that the key has none
	}
	return r
}

// dropIfEmpty forgets a key that has lost its last value.
func (d *keyDirectory) dropIfEmpty(key string) {
	if r := d.find(key); !r.entries.live() && !r.lease.live() {
		delete(d.all, key)
		d.recent = [2]recentKey{}
	}
}

// keptKey returns the board's own copy of a key. The caller's string may be part of a record or of a command, which an
// index must not keep in memory.
func (b *board) keptKey(key string) string {
	if r := b.keys.find(key); r != nil {
		return r.key
	}
	return key
}

// keyRef is keptKey as a pointer, which is half the size of a string. It is for the indexes that hold each item's key several
// times.
func (b *board) keyRef(key string) *string {
	if r := b.keys.find(key); r != nil {
		return &r.key
	}
	return new(key)
}

// key returns the committed versions of a key, or nil.
func (b *board) key(key string) *Key {
	if r := b.keys.find(key); r != nil {
		return r.entries.value()
	}
	return nil
}

// storedLease returns the committed lease record of a key, which is empty if it has none.
func (b *board) storedLease(key string) storedLease {
	if r := b.keys.find(key); r != nil {
		return r.lease.value()
	}
	return storedLease{}
}
