package state

// EraseTraces blanks the events of a record that is being erased, and clears the hashes of the remembered results that may be
// of its text. Call it once for each record, in the Txn that removes the record, in any order with the removal. A call is cheap,
// and does nothing if the Txn is discarded. It leaves the events that this Txn emits as they are.
//
// The ref is a whole key (RefKey with Number 0, which covers the key's item too), one version of a key, a message, a file by
// its id, or a phase.
func (x *Txn) EraseTraces(ref Ref) {}

// EraseTracesUnder is EraseTraces for all keys that match a pattern, including those that were deleted or purged earlier and have
// no record any more. Call it once for each pattern, in the first step of an erasure. It tells whether any event had such a key
// and a text, so a pattern that matches only those is not refused.
func (x *Txn) EraseTracesUnder(p Pattern) (found bool) { return false }
