package state

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
)

// savedPrice estimates what a board in a backup would count against the memory budget. It adds up what State.priced
// counts for the records that make a board large. It leaves out loops, remembered answers and other rare records, so
// it errs on the low side.
type savedPrice struct {
	records  int // their fixed prices
	discount int // what is taken off those prices if the cluster has a disk budget
	bytes    uint64
	large    values.Totals

	// The versions of a key and the states of a lease come in a row, the newest last.
	entryKey      string
	lease         *boardpb.Lease
	earlierStates int
}

func (p *savedPrice) take(r *boardpb.SnapshotRecord) {
	if p.lease != nil && r.GetLease().GetKey() != p.lease.Key {
		p.endLease()
	}
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Entry:
		p.large.Add(len(v.Entry.Value))
		if v.Entry.Key != p.entryKey {
			p.entryKey = v.Entry.Key
			p.records += keyMemory
		} else if v.Entry.Generation > 0 {
			// This further version of the key was written under a lease, so it is a result that has pushed an item's input
			// into the history. Other further versions add no fixed price, since a value appended to a list replaces nothing.
			p.records += historyMemory
		}
	case *boardpb.SnapshotRecord_Spared:
		p.large.Add(len(v.Spared.Value))
		p.records += recordMemory
	case *boardpb.SnapshotRecord_JobStep:
		p.large.Add(len(v.JobStep.Value))
	case *boardpb.SnapshotRecord_Lease:
		if p.lease != nil {
			p.earlierStates++
		}
		p.lease = CloneLease(v.Lease)
	case *boardpb.SnapshotRecord_Posted:
		p.records += recordMemory
	case *boardpb.SnapshotRecord_GroupRule:
		p.records += groupRuleMemory(v.GroupRule)
	case *boardpb.SnapshotRecord_Event:
		p.records += eventMemory
		p.discount += eventDiscount
		p.bytes += uint64(len(v.Event.Key) + len(v.Event.Author) + len(v.Event.Loop) + eventNumbersBytes)
	}
}

// eventNumbersBytes is the least that an event takes beside its texts.
const eventNumbersBytes = 32

// endLease adds the price of p.lease, once all states of that lease have been taken.
func (p *savedPrice) endLease() {
	p.records += leaseMemory + historyMemory*p.earlierStates
	if len(p.lease.Previous) > 1 {
		p.records += retryMemory * (1 + p.earlierStates)
	}
	switch {
	case !p.lease.Posted: // the key is a lock and not an item
	case !isDone(p.lease):
		p.records += finishMemory
		p.discount += unfinishedDiscount
	case len(p.lease.Previous) == 1: // the item was done at its first attempt
		p.discount += discountOfDone(p.lease, min(p.earlierStates, statesAtBudget))
	}
	p.lease, p.earlierStates = nil, 0
}

// Memory estimates what the named board would count against the memory budget of the cluster c. Take must have seen all
// records of that board.
func (t *Tally) Memory(name string, c *boardpb.ClusterRecord) uint64 {
	p := *t.taken.prices[name] // a copy, because endLease changes it
	target := State{diskBudget: DiskBudgetOf(c).Bytes}
	if p.lease != nil {
		p.endLease()
	}
	memory := uint64(p.records) + target.liveMemory(p.bytes, p.large)
	if target.hasDiskBudget() {
		memory -= min(memory, uint64(p.discount))
	}
	return memory
}
