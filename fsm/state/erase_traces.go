package state

import "slices"

// A record leaves traces outside its own tables: texts in its events, and the hashes of the commands that wrote it, from which
// a short secret can be guessed. An erasure names its records while it runs, and its commit removes their traces.

// erasedRecord names a record as its events do. Version 0 stands for all versions.
type erasedRecord struct {
	key     string
	version uint64
}

// EraseTraces blanks the events of a record that is being erased, and clears the hashes of the remembered results that may be
// of its text. Call it once for each record, in the Txn that removes the record, in any order with the removal. A call is cheap,
// and does nothing if the Txn is discarded. It leaves the events that this Txn emits as they are.
//
// The ref is a whole key (RefKey with Number 0, which covers the key's item too), one version of a key, a message, a file by
// its id, or a phase.
func (x *Txn) EraseTraces(ref Ref) {
	record := erasedRecord{key: ref.Key, version: ref.Number}
	if ref.Kind != RefKey {
		record = erasedRecord{key: Ref{Kind: ref.Kind, Key: ref.Key}.String()}
	}
	x.erased = append(x.erased, record)
}

// EraseTracesUnder is EraseTraces for the keys that match a pattern and have no record any more, because they were purged or
// have expired. Call it once for each pattern, in the first step of an erasure. It tells whether an event of such a key
// still had a text, so that a pattern which matches nothing else is not refused.
func (x *Txn) EraseTracesUnder(p Pattern) (found bool) {
	keys, found := goneKeys(p, &x.b.changes, &x.b.notes, func(key string) bool { return x.Key(key) != nil || x.Lease(key) != nil })
	for _, key := range keys {
		x.EraseTraces(Ref{Kind: RefKey, Key: key})
	}
	return found
}

// HasTracesUnder tells what Txn.EraseTracesUnder would return.
func (b *Board) HasTracesUnder(p Pattern) bool {
	_, found := goneKeys(p, &b.changes, &b.notes, func(key string) bool { return b.Key(key) != nil || b.Lease(key) != nil })
	return found
}

// traceIndex leads from a key to its traces. It is derived, and no result depends on whether a board has one. The first erasure
// builds it, so that the further steps and erasures read only what they change.
type traceIndex struct {
	changes, notes eventIndex
	hashes         hashIndex
	// room is how many more traces the index takes. After as many as it began with, a new one costs no more than those did.
	room int
}

const leastTraceRoom = 4096

func newTraceIndex(b *board) *traceIndex {
	in := &traceIndex{changes: newEventIndex(&b.changes), notes: newEventIndex(&b.notes), hashes: newHashIndex(b)}
	in.room = leastTraceRoom + int(b.changes.len()+b.notes.len()) + keptTable.on(b).len() + windowTable.on(b).len()
	return in
}

// commitTraces runs after the tables of a commit, and before its events.
func (x *Txn) commitTraces(at uint64) {
	b := x.b
	if b.traces != nil {
		added := b.traces.hashes.addStaged(x) + len(x.events)
		if b.traces.room -= added; b.traces.room < 0 {
			b.traces = nil
		}
	}
	if x.erased == nil {
		return
	}
	if b.traces == nil {
		b.traces = newTraceIndex(b)
	}
	records := slices.Compact(x.erased)
	x.blankEvents(&b.changes, &b.traces.changes, records)
	x.blankEvents(&b.notes, &b.traces.notes, records)
	for _, record := range records {
		x.clearHashes(at, SubjectOf(record.key).number())
	}
	x.clearHashes(at, anySubject)
}
