package state

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
)

// The memory budget counts a fixed number of bytes for each record, called its price (see room_memory.go). A cluster with a disk
// budget has lower prices. Such a cluster keeps its large values on disk, so the generous usual price of an item would otherwise
// be what limits the number of items. These are rules of feature level 6.
const (
	referenceMemory = 160  // a large value: its place in the file, and the runtime's record that frees that place
	partMemory      = 2048 // a part of an upload, whose data stays in memory only if it is short

	eventDiscount        = 32
	unfinishedDiscount   = 384 // of finishMemory
	discountedItemMemory = itemMemory - unfinishedDiscount - eventDiscount

	// A state is one version of an item's lease record, such as the ready, the held or the done one. An item that was done at its first
	// attempt has small states, and gets these discounts. Each state repeats the item's texts, so textCopies times their size is taken off.
	doneDiscount      = 672
	doneStateDiscount = 224 // for each of the ready and the held state, while it is kept
	resultDiscount    = 224
	textCopies        = 4
	maxDoneDiscount   = doneDiscount + 2*doneStateDiscount + resultDiscount

	// If the names in a lease (see nameBytes) are longer than this, its states may be too large to be packed as bytes. They then
	// stay protobuf messages, which cost more than the usual price.
	longNamesBytes  = 192
	longNamesMemory = 1024

	retrySurcharge = 128 // on retryMemory, because the discount on events leaves such a state no margin
)

// leaseTotals sums the discounts and surcharges of a board's leases under a disk budget. A board maintains it without a disk
// budget too, so that a change of the prices needs no walk over the leases.
type leaseTotals struct {
	discount     int
	surcharge    int // for long names, and for states with several attempts
	lostDiscount int // the discounts that items have lost by being retried; a full cluster never refuses that
	lastStates   int // earlier states that the leases keep even when the cluster has used a budget up
}

// follow adds a lease to the totals if sign is +1, and takes it out if sign is -1. l is its newest state, which may be nil.
func (t *leaseTotals) follow(rec storedLease, l *boardpb.Lease, sign int) {
	states := min(rec.earlier(), statesAtBudget)
	t.lastStates += sign * states
	t.surcharge += sign * retrySurcharge * retriedStates(rec, l)
	switch isDoneAtOnce := isDone(l) && len(l.Previous) == 1; {
	case !l.GetPosted(): // not an item, so it has no discount
	case isDoneAtOnce && nameBytes(l) > longNamesBytes:
		t.surcharge += sign * longNamesMemory
	case isDoneAtOnce:
		t.discount += sign * discountOfDone(l, states)
	case isDone(l) || l.Retried.GetRev() > 0:
		t.lostDiscount += sign * maxDoneDiscount
	}
}

func nameBytes(l *boardpb.Lease) int {
	return len(l.Key) + len(l.Owner) + len(l.Loop) + len(l.Assignee) + len(l.Poster) + len(l.Execution)
}

// discountOfDone is the discount of an item that was done at its first attempt, and whose lease keeps so many earlier states.
func discountOfDone(l *boardpb.Lease, states int) int {
	attempt := l.Previous[0]
	lists := textBytes(l.Needs) + textBytes(l.After) + textBytes(attempt.PartialRefs) + textBytes(attempt.OutdatedRefs)
	texts := nameBytes(l) + lists + len(l.Reason) + len(attempt.InputRef)
	discount := doneDiscount + doneStateDiscount*states - textCopies*texts
	if l.ResultRef != "" {
		discount += resultDiscount - len(l.ResultRef)
	}
	return max(0, discount)
}

// discount is how much less the records of a board cost under a disk budget. It leaves out their live bytes, which are the bytes
// that count against the board's size limit. unfinished is the number of unfinished items.
func (b *board) discount(unfinished uint64) uint64 {
	return uint64(b.leaseTotals.discount) + unfinishedDiscount*unfinished + eventDiscount*(b.changes.len()+b.notes.len())
}

// liveMemory is the price of so many live bytes, which include these large values.
func (s *State) liveMemory(liveBytes uint64, large values.Totals) uint64 {
	if !s.hasDiskBudget() {
		return allocated(liveBytes)
	}
	return allocated(liveBytes-min(liveBytes, large.Bytes)) + referenceMemory*large.Count
}

// uploadMemory is the price of all parts of a restore up to p, which may be nil. Under a disk budget, only the data of
// the carry (see restore_upload.go) stays in memory.
func (s *State) uploadMemory(p, carry *boardpb.RestorePart) uint64 {
	if !s.hasDiskBudget() {
		return uploadBytes(p)
	}
	return partMemory*p.GetPart() + allocated(uint64(len(carry.GetData())))
}

// loadProgress belongs to a board whose head has been loaded, but not yet all its records.
type loadProgress struct {
	underWay bool
	resident uint64 // the sum of residentBytes so far
}

// knownLiveBytes is the live bytes of a board. Under a disk budget, it counts only what has arrived so far of a board that is
// being loaded. The board's head has the full total, but does not say how much of the missing rest is large values. Counting that
// rest as memory could refuse a restore that fits, and counting nothing could let it run out of memory.
func (s *State) knownLiveBytes(b *board) uint64 {
	if b.loading.underWay && s.hasDiskBudget() {
		return b.loading.resident + b.head.large.Bytes
	}
	return b.head.liveBytes
}

// residentBytes is how many of a record's live bytes stay in memory under a disk budget, or fewer. It returns 0 for a lease,
// because loadLease counts those.
func residentBytes(r *boardpb.SnapshotRecord) uint64 {
	withoutLarge := func(value []byte, all uint64) uint64 {
		if len(value) > values.LargeBytes {
			return all - min(all, uint64(len(value)))
		}
		return all
	}
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Entry:
		return withoutLarge(v.Entry.Value, EntryBytes(v.Entry))
	case *boardpb.SnapshotRecord_Spared:
		return withoutLarge(v.Spared.Value, EntryBytes(v.Spared))
	case *boardpb.SnapshotRecord_JobStep:
		return withoutLarge(v.JobStep.Value, jobStepBytes(storedStep{JobStep: v.JobStep}))
	case *boardpb.SnapshotRecord_Posted:
		return MessageBytes(v.Posted)
	case *boardpb.SnapshotRecord_PhaseData:
		return PhaseBytes(v.PhaseData)
	case *boardpb.SnapshotRecord_PastPhase:
		return PastPhaseBytes(v.PastPhase)
	case *boardpb.SnapshotRecord_File:
		return FileBytes(v.File)
	case *boardpb.SnapshotRecord_FileChange:
		return FileChangeBytes(v.FileChange)
	}
	return 0
}
