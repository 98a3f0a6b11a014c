package state

import boardpb "raftboard/fsm/pb"

// What the cluster never refuses does not use up the reserve: the last states of leases, items that were sent back, deletes,
// loops, remembered answers, and the newest events. At the budget, a feed keeps its length, the history of files its size, and a
// lease that changes keeps two earlier states.

// A cluster at its budget still takes claims, failures, loops and deletes, and these can carry it beyond any ceiling.
// From feature level 4 on they are exempt from the reserve. Otherwise failed attempts would leave no room for results,
// and a cluster could hold what no equal cluster restores. That allows no larger state than before, because the
// cluster would have taken the same records in another order.
const (
	stateMemory      = historyMemory + pastOverhead*5/4 // an earlier state of a lease, with its live bytes
	tombstoneMemory  = historyMemory                    // a delete adds only a replaced version, because a tombstone has no live bytes
	shortEventMemory = 2 * eventMemory                  // a feed that keeps its length may trade these for longer ones

	restoreMarginShare = 16 // a restore may go beyond the reserve by this fraction of the budget, for what it adds itself
)

// exemptOfLease is how much of its price a lease can have gained while the cluster was at its budget.
// l is its newest state, or nil.
func exemptOfLease(rec storedLease, l *boardpb.Lease) int {
	exempt := retryMemory*min(retriedStates(rec, l), 1+statesAtBudget) + replacedListsMemory(rec, l, statesAtBudget) + lineageMemory(l) +
		repeatedStepMemory(l, min(rec.earlier(), statesAtBudget)) + roundsMemory(l, min(rec.earlier(), statesAtBudget))
	if l != nil && (!isDone(l) || !l.Posted) { // finishMemory has paid for the states of a done item
		exempt += stateMemory * min(rec.earlier(), statesAtBudget)
		if l.Posted && l.Retried.GetRev() > 0 { // it was done, and was sent back
			exempt += finishMemory
		}
	}
	return exempt
}

// exemptOfFeed is the same for a log of events.
func exemptOfFeed(log *eventLog) uint64 {
	price := eventMemory*log.len() + allocated(log.bytes)
	return price - min(price, shortEventMemory*(log.len()-min(log.len(), eventsAtBudget)))
}

// pricedExempt is the part of a board's price that is exempt from the reserve.
func (b *board) pricedExempt() uint64 {
	keys := uint64(entryTable.on(b).len())
	return uint64(b.bookkeepingMemory()+b.leasesExempt) + tombstoneMemory*(keys-min(keys, b.head.keys)) + exemptOfFeed(&b.changes) + exemptOfFeed(&b.notes)
}

// ceilingWith is the most that a cluster with so much exempt memory may count when it takes a result.
func (s *State) ceilingWith(exempt uint64) uint64 {
	if !s.AtLevel(Level4) {
		return s.MemoryCeiling()
	}
	return s.MemoryCeiling() + exempt
}

// FitsHalfTheReserve tells whether need more live bytes leave half of the cluster's reserve.
func (x *Txn) FitsHalfTheReserve(need uint64) bool {
	return x.MemoryWith(need)+BudgetOf(x.s.cluster).Reserve()/2 <= x.s.ceilingWith(x.s.exempt)
}

// restoreAllows refuses a restore that takes the cluster to so much memory, of which a part is exempt.
func (s *State) restoreAllows(memory, exempt uint64) error {
	if s.AtLevel(Level3) && memory > s.ceilingWith(exempt+BudgetOf(s.cluster).Bytes/restoreMarginShare) {
		return &BudgetError{Memory: memory}
	}
	return nil
}

// uploadFits refuses the part p, which follows last, if the budget and its reserve have no room for it.
func (s *State) uploadFits(last, p *boardpb.RestorePart) error {
	return s.restoreAllows(s.memory-uploadMemory(last)+uploadMemory(p), s.exempt+min(p.BookkeepingBytes, BudgetOf(s.cluster).Bytes))
}

// restoreFits refuses a board, whole or still being folded, that the budget and its reserve have no room for.
func (s *State) restoreFits(b *board) error {
	if b == nil {
		return nil
	}
	memory, exempt := s.MemoryBeside(b.name)+b.priced(), s.exempt+b.pricedExempt()-s.boards[ClusterBoard].exempt
	if replaced := s.boards[b.name]; replaced != nil {
		exempt -= replaced.exempt
	}
	if s.AtLevel(Level4) {
		memory += uint64(b.unindexed)
	}
	return s.restoreAllows(memory, exempt)
}

// PreparedRestoreFits is restoreFits for the board that the running job has built.
func (s *State) PreparedRestoreFits(name string) error {
	return s.restoreFits(s.preparation.scratch.boards[name])
}
