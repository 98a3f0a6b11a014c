package state

import boardpb "raftboard/fsm/pb"

// The reserve is how far the results of finished items may go beyond the memory or the disk budget. This file decides
// what counts against it, and how far a restore may go.
//
// A cluster at its budget still accepts claims, failures, deletes and new loops (the sessions of clients), and these can carry it
// beyond any ceiling. If they counted against the reserve, failed attempts would leave no room for results, and a cluster could
// hold more than a cluster of the same size can restore.
//
// So the records that a cluster never refuses are "exempt": they do not count against the reserve. They are the last states of
// leases, done items that were retried, deletes, loops, remembered answers, and the newest events.
//
// The exemption does not raise the largest possible state. A cluster at a lower level reaches the same size if it gets the
// results first and those records afterwards.
//
// At the budget, histories stop growing: a feed grows only up to eventsAtBudget events, the history of files gets no larger, and
// a lease that changes keeps only two earlier states.

const (
	stateMemory      = historyMemory + pastOverhead*5/4 // an earlier state of a lease, with its live bytes
	tombstoneMemory  = historyMemory                    // a delete adds only a replaced version, because a tombstone has no live bytes
	shortEventMemory = 2 * eventMemory                  // the price of a short event; a feed of fixed length may swap it for a longer one

	restoreMarginShare = 16 // a restore may exceed the reserve by 1/16 of the budget, for what it adds itself
	diskMarginShare    = 8  // the same for the disk budget, which also differs a little between equal volumes
	uploadedShare      = 4  // in a backup, a deleted key takes less than this fraction of its price
)

// exemptOfLease is how much of its price a lease can have gained while the cluster was at its budget.
// l is its newest state, or nil.
func exemptOfLease(rec storedLease, l *boardpb.Lease) int {
	earlierStates := min(rec.earlier(), statesAtBudget) // at the budget, a lease keeps no more than statesAtBudget
	exempt := retryMemory*min(retriedStates(rec, l), 1+statesAtBudget) + replacedListsMemory(rec, l, statesAtBudget) + lineageMemory(l) +
		stepNamesMemory(l, earlierStates) + roundsMemory(l, earlierStates)
	// The earlier states are exempt too, except those of a done item: finishMemory was set aside for them when the item was posted.
	if l != nil && (!isDone(l) || !l.Posted) {
		exempt += stateMemory * earlierStates
		if l.Posted && l.Retried.GetRev() > 0 { // it was done, and was sent back
			exempt += finishMemory
		}
	}
	return exempt
}

// exemptOfFeed is how much of its price a log of events can have gained while the cluster was at its budget. That is all of the
// price, except for that of one short event for each event beyond the first eventsAtBudget.
func exemptOfFeed(log *eventLog) uint64 {
	price := eventMemory*log.len() + allocated(log.bytes)
	eventsBeyond := log.len() - min(log.len(), eventsAtBudget)
	return price - min(price, shortEventMemory*eventsBeyond)
}

// pricedExempt is the part of a board's price that is exempt from the reserve.
func (b *board) pricedExempt() uint64 {
	keys := uint64(entryTable.on(b).len())
	deletedKeys := keys - min(keys, b.head.keys)
	return uint64(b.bookkeepingMemory()+b.leasesExempt) + tombstoneMemory*deletedKeys + exemptOfFeed(&b.changes) + exemptOfFeed(&b.notes)
}

// ExemptMemory is the part of MemoryUsed that does not count against the reserve.
func (s *State) ExemptMemory() uint64 { return s.exempt }

// load is how far a cluster has gone into one of its budgets.
type load int

const (
	withinBudget load = iota
	withinHalfTheReserve
	withinReserve
	beyondReserve
)

func loadOf(used, exempt uint64, budget Budget) load {
	switch ceiling := budget.Bytes + budget.Reserve() + exempt; {
	case used <= budget.Bytes:
		return withinBudget
	case used+budget.Reserve()/2 <= ceiling:
		return withinHalfTheReserve
	case used <= ceiling:
		return withinReserve
	}
	return beyondReserve
}

// memoryLoad is how far so much memory, of which a part is exempt from the reserve, goes into the memory budget.
func (s *State) memoryLoad(memory, exempt uint64) load {
	if lacksMemoryBudget(s) {
		return withinBudget
	}
	if reserveExemptsNothing(s) {
		exempt = 0
	}
	return loadOf(memory, exempt, BudgetOf(s.cluster))
}

// FitsHalfTheReserve tells whether need more live bytes leave half of each reserve of the cluster.
func (x *Txn) FitsHalfTheReserve(need uint64) bool { return x.fitsWithin(need, withinHalfTheReserve) }

// FitsReserves tells whether need more live bytes fit into the reserve above the board's cap, and into those of the cluster.
func (x *Txn) FitsReserves(need uint64) bool {
	limit := x.b.maxBytes()
	return x.head.liveBytes+need <= limit+limit/ResultsReserve && x.FitsBudgetReserve(need)
}

// RestoreLimits is how far a restore may fill each budget, beside what is exempt from the reserves.
func RestoreLimits(c *boardpb.ClusterRecord) (memory, disk uint64) {
	m, d := BudgetOf(c), DiskBudgetOf(c)
	return m.Bytes + m.Reserve() + m.Bytes/restoreMarginShare, d.Bytes + d.Reserve() + d.Bytes/diskMarginShare
}

// restoreAllows returns a BudgetError if total, which is what the cluster would count with a restore, goes beyond a reserve and
// its margin.
func (s *State) restoreAllows(total share) error {
	if s.memoryLoad(total.memory, total.exempt+BudgetOf(s.cluster).Bytes/restoreMarginShare) == beyondReserve {
		return &BudgetError{Memory: total.memory}
	}
	if s.diskLoad(total.disk, total.diskExempt+s.diskBudget/diskMarginShare) == beyondReserve {
		return &BudgetError{Disk: total.disk}
	}
	return nil
}

// uploadFits refuses the next part p of a restore's upload, if the budgets and their reserves have no room for it. last is the
// part before it. carry is what the cluster would keep beside p in order to decode the part after it.
func (s *State) uploadFits(last, p, carry *boardpb.RestorePart) error {
	total := s.share
	bookkeeping := min(p.BookkeepingBytes, BudgetOf(s.cluster).Bytes)
	total.memory += s.uploadMemory(p, carry) - s.uploadMemory(last, s.boards[ClusterBoard].carry())
	total.exempt += bookkeeping
	total.disk += uploadBytes(p) - uploadBytes(last)
	// A backup also has records without live bytes, such as deleted keys. Only the memory budget bounds those.
	memoryLeft := s.memoryCeiling() - min(s.memoryCeiling(), s.memory)
	total.diskExempt += bookkeeping + memoryLeft/uploadedShare
	return s.restoreAllows(total)
}

// restoreFits refuses a board, whole or still being loaded, that the budgets and their reserves have no room for.
func (s *State) restoreFits(b *board) error {
	if b == nil {
		return nil
	}
	cluster := s.boards[ClusterBoard] // it holds the upload, which is dropped when the restored board is added
	total := s.share.plus(s.priced(b)).minus(cluster.share)
	total.memory += cluster.storeMemory()
	if replaced := s.boards[b.name]; replaced != nil {
		total = total.minus(replaced.share)
	}
	if !restoresIgnoreLoadedStates(s) {
		total.memory += uint64(b.unindexed)
	}
	// The live bytes in the board's head include the states of leases, and it is not yet known which of those are exempt. So a
	// board that is still being loaded does not count against the disk budget.
	if b.loading.underWay {
		total.disk -= b.head.liveBytes
	}
	return s.restoreAllows(total)
}

// PreparedRestoreFits is restoreFits for the board that the running restore has built in its scratch State.
func (s *State) PreparedRestoreFits(name string) error {
	return s.restoreFits(s.preparation.scratch.boards[name])
}
