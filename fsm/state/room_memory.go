package state

import (
	"cmp"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

// The memory budget bounds what all boards together take on a node. All nodes must agree on which commands to refuse, so nothing
// is measured. Instead, each record counts for a fixed price, listed below, plus its live bytes. Those are the bytes that also
// count against the board's own size limit, its cap. The prices are rules of feature level 3, and a test checks that they are at
// or above what the heap really grows by. room_discount.go has what differs under a disk budget.
const (
	boardMemory     = 16 << 10 // an empty board with its tables
	namespaceMemory = 1 << 10
	keyMemory       = 448  // a key, live or deleted, with its places in the indexes
	leaseMemory     = 512  // a lease record, with its places in the queue
	historyMemory   = 192  // a replaced version, or an earlier state of a lease or a phase
	retryMemory     = 512  // more for each state of a lease that remembers several attempts
	finishMemory    = 1536 // set aside for each unfinished item: the states of its lease, and a small result
	eventMemory     = 96   // beside its text
	loopMemory      = 2048 // with the answers that it remembers
	recordMemory    = 640  // a message, a remembered answer, an audit record and the like
	readersMemory   = 1024 // the readers of one record
	turnMemory      = 1024 // a group of keys that waits for its turn under a fair rule
	stepByteMemory  = 4    // for each byte of the remembered answer to a work batch, whose buffer may have spare room

	postEventBytes = 256 // the text of the event of a post, for an estimate

	itemMemory = keyMemory + leaseMemory + finishMemory + eventMemory + postEventBytes

	// ItemBytes is what the memory budget counts for a posted item beside its live bytes, converted into live bytes.
	ItemBytes = itemMemory * 4 / 5

	// MinMemoryBudget is the least that an operator may set, MaxMemoryBudget the most.
	MinMemoryBudget = 1 << 20
	MaxMemoryBudget = boardpb.WholeBudget

	assumedMemory  = 4 << 30   // the memory of a member, until some member has reported its own
	processMemory  = 192 << 20 // what a node needs without any board: the program, Raft's cache, calls in flight
	reserveShare   = 4         // the reserve is 1/4 of the budget: results of finished items may go so far beyond it
	statesAtBudget = 2         // earlier states that a lease keeps while the cluster is at its budget
	eventsAtBudget = 1024      // events that a feed may grow to while the cluster is at its budget
)

// BudgetError says that something does not fit into the memory budget, or into the disk budget. One field is set.
type BudgetError struct {
	Memory uint64 // what the cluster would count with it, at least
	Disk   uint64 // the same for the disk budget
}

func (e *BudgetError) Error() string {
	if e.Disk > 0 {
		return "it does not fit into the disk budget"
	}
	return "it does not fit into the memory budget"
}

// allocated is the memory that so many bytes take: the allocator rounds a size up by at most a quarter.
func allocated(bytes uint64) uint64 { return bytes + bytes/4 }

// SafeBudget is the largest budget that a node with so much memory is sure to hold. A node that installs a
// snapshot or restores a board holds two states at once, each with the reserve, and the rest is for garbage.
func SafeBudget(memory uint64) uint64 { return max((memory-min(memory, processMemory))/3, memory/8) }

// Budget is the memory or the disk budget of a cluster, and where it comes from.
type Budget struct {
	Bytes    uint64
	Source   string        // one of boardpb's BudgetFrom constants
	Smallest *boardpb.Node // the member with the least memory or disk, or nil if none has reported its size
}

// Reserve is how far the results of finished items may go beyond the budget.
func (b Budget) Reserve() uint64 { return b.Bytes / reserveShare }

// BudgetOf derives the budget from the cluster's record. It applies from feature level 3 on.
func BudgetOf(c *boardpb.ClusterRecord) Budget {
	b := Budget{Source: boardpb.BudgetFromAssumption}
	for _, n := range c.Nodes {
		hasTold := !n.Removed && n.MemoryBytes > 0
		if hasTold && (b.Smallest == nil || n.MemoryBytes < b.Smallest.MemoryBytes) {
			b.Smallest, b.Source = n, boardpb.BudgetFromMemory
		}
	}
	b.Bytes = min(SafeBudget(cmp.Or(b.Smallest.GetMemoryBytes(), assumedMemory)), MaxMemoryBudget)
	switch {
	case c.MemoryBudgetBytes > 0:
		b.Bytes, b.Source = c.MemoryBudgetBytes, boardpb.BudgetFromOperator
	case c.MemoryFloorBytes > b.Bytes:
		b.Bytes, b.Source = c.MemoryFloorBytes, boardpb.BudgetFromUpgrade
	}
	return b
}

// share is what a board, or all boards together, count against the memory and the disk budget.
type share struct {
	memory, disk       uint64
	exempt, diskExempt uint64 // the parts of those two that do not count against the reserves (see room_reserve.go)
}

func (a share) plus(b share) share {
	return share{a.memory + b.memory, a.disk + b.disk, a.exempt + b.exempt, a.diskExempt + b.diskExempt}
}

func (a share) minus(b share) share {
	return share{a.memory - b.memory, a.disk - b.disk, a.exempt - b.exempt, a.diskExempt - b.diskExempt}
}

// priced adds up what a board counts against the budgets, at the prices of s. The board may belong to another State.
func (s *State) priced(b *board) share {
	var unfinished uint64
	for _, c := range b.counts {
		// Parked and cancelled items count too, so that a retry of one needs no more room.
		unfinished += c.Ready + c.Held + c.Delayed + c.Blocked + c.Parked + c.Cancelled
	}
	records := messageTable.on(b).len() + markTable.on(b).len() + executionTable.on(b).len() + sparedTable.on(b).len() + b.after.followed
	indexed := boardMemory + namespaceMemory*len(b.counts) + keyMemory*(entryTable.on(b).len()+floorTable.on(b).len()) +
		leaseMemory*leaseTable.on(b).len() + historyMemory*(b.old.Len()+b.named.Len()) + b.surplus + recordMemory*records +
		agingMemory*b.aging.Len() + b.reviewBytes + b.bookkeepingMemory()
	p := share{disk: b.head.liveBytes, exempt: b.pricedExempt(), diskExempt: pastOverhead * uint64(b.leaseTotals.lastStates)}
	p.memory = uint64(indexed) + finishMemory*unfinished + eventMemory*(b.changes.len()+b.notes.len()) +
		s.liveMemory(s.knownLiveBytes(b)+b.changes.bytes+b.notes.bytes, b.head.large) + b.storeMemory()
	if s.pricesWork {
		p.memory += uint64(b.workMemory)
	}
	if part := b.newestPart(); part != nil {
		p.memory += s.uploadMemory(part, b.carry())
		p.disk += uploadBytes(part)
	}
	if s.hasDiskBudget() {
		p.memory -= min(p.memory, b.discount(unfinished))
		p.memory += uint64(b.leaseTotals.surcharge)
		p.exempt += uint64(b.leaseTotals.lostDiscount + b.leaseTotals.surcharge)
	}
	return p
}

// bookkeepingMemory is the price of the records that the budget never refuses. They have limits of their own.
func (b *board) bookkeepingMemory() int {
	records := keptTable.on(b).len() + auditTable.on(b).len() + conflictTable.on(b).len() + pairTable.on(b).len() +
		waitTable.on(b).len() + memberTable.on(b).len() + runsTable.on(b).len()
	pricedLikeLoops := loopTable.on(b).len() + seenTable.on(b).len() + ruleTable.on(b).len() + triggerTable.on(b).len()
	memory := recordMemory*records + loopMemory*pricedLikeLoops
	memory += readersMemory*readerTable.on(b).len() + turnMemory*turnTable.on(b).len() + stepByteMemory*b.idem.stepBytes
	memory += b.firingBytes + int(b.day.memory) + triggerinfo.MaxStallTextBytes*len(b.triggers.stalls) + scheduleMemory*b.triggers.schedules
	memory += 2*loopMemory*b.budgets + b.groupBytes + b.logs.unlisted.memory + b.logs.lost.memory
	memory += b.countsBytes + loopMemory*streakTable.on(b).len() + b.closedLogMemory()
	memory += leaseScopeMemory * leaseScopeTable.on(b).len()
	memory += (recordMemory + askedBlockBytes) * askedTable.on(b).len()
	return memory + b.lineage.runs.memory + b.lineage.ancestry.memory
}

// tableMemory is the price of a table's records.
func tableMemory[V any](b *board, t *plainTable[V], price func(V) int) (memory int) {
	t.on(b).scan(func(_ string, r *Record[V]) bool {
		memory += price(r.newest())
		return true
	})
	return memory
}

// stagedMemory is how much a Txn adds to tableMemory.
func stagedMemory[V any](x *Txn, t *plainTable[V], price func(V) int) (memory int) {
	for _, ch := range t.staged(x).list {
		old, _ := t.on(x.b).get(ch.key)
		memory += price(ch.v) - price(old)
	}
	return memory
}

// retriedStates is how many states of a lease record cost retryMemory: all of them if it remembers several attempts, and
// otherwise none. l is the newest state, or nil.
func retriedStates(rec storedLease, l *boardpb.Lease) int {
	if len(l.GetPrevious()) < 2 {
		return 0
	}
	return 1 + rec.earlier()
}

// surplusOfLease is what the states of a lease cost beyond their fixed prices.
func surplusOfLease(rec storedLease, l *boardpb.Lease) int {
	return retryMemory*retriedStates(rec, l) + replacedListsMemory(rec, l, MaxLeaseStates) + lineageMemory(l) +
		stepNamesMemory(l, rec.earlier()) + finishedMemory(l, rec.earlier()) + roundsMemory(l, rec.earlier())
}

// reprice brings the state's total up to date after a change of a board.
func (s *State) reprice(b *board) {
	was := b.share
	b.share = s.priced(b)
	s.share = s.minus(was).plus(b.share)
}

// MemoryUsed is what all boards count against the budget, with the parts of a restore that is under way.
func (s *State) MemoryUsed() uint64 { return s.memory }
func (v *View) MemoryUsed() uint64  { return v.memory }

// Memory is what the board counts against the budget.
func (b *Board) Memory() uint64 { return b.memory }

// emptyBoardMemory is what a new board with these settings counts.
func emptyBoardMemory(settings *boardpb.BoardSettings) uint64 {
	return uint64(boardMemory + namespaceMemory*len(settings.GetNamespaces()))
}

// memoryCeiling is the budget with its reserve.
func (s *State) memoryCeiling() uint64 {
	b := BudgetOf(s.cluster)
	return b.Bytes + b.Reserve()
}

// atBudget tells whether the cluster has used up its memory budget or its disk budget. Histories then stop growing.
func (s *State) atBudget() bool {
	return s.memoryLoad(s.memory, 0) > withinBudget || s.diskLoad(s.disk, 0) > withinBudget
}

// memoryWith is what the cluster would count if this Txn added need more live bytes and committed. It assumes that those bytes
// are a new item, which is the most expensive record. A large value among them counts in full until it is staged.
func (x *Txn) memoryWith(need uint64) uint64 {
	item := itemMemory
	if x.s.hasDiskBudget() {
		item = discountedItemMemory
	}
	n := x.s.memory + x.s.liveMemory(x.head.liveBytes+need, x.head.large) - x.s.liveMemory(x.b.head.liveBytes, x.b.head.large)
	// Each staged key counts as a new key, and each staged lease as the rest of a new item. A lease that is staged only for its
	// count of dependents adds nothing.
	stagedKeys := len(entryTable.staged(x).list)
	stagedLeases := len(leaseTable.staged(x).list) - x.relinked
	return n + uint64(item+keyMemory*stagedKeys+(item-keyMemory)*stagedLeases+x.ReviewGrowth())
}

// loadsWith is how far need more live bytes would take the cluster into each budget.
func (x *Txn) loadsWith(need uint64) (memory, disk load) {
	return x.s.memoryLoad(x.memoryWith(need), x.s.exempt), x.s.diskLoad(x.diskWith(need), x.s.diskExempt)
}

func (x *Txn) fitsWithin(need uint64, most load) bool {
	memory, disk := x.loadsWith(need)
	return max(memory, disk) <= most
}

// FitsBudget tells whether both budgets have room for need more live bytes. The board drops none of its history to make that
// room, because another board may be the one that took it.
func (x *Txn) FitsBudget(need uint64) bool { return x.fitsWithin(need, withinBudget) }

// FitsBudgetReserve is like FitsBudget, but counts the reserves as room. It is for writes that a full cluster still accepts.
func (x *Txn) FitsBudgetReserve(need uint64) bool { return x.fitsWithin(need, withinReserve) }

// Shortage makes the error for need more live bytes that did not fit. It names the budget that they would overrun further.
func (x *Txn) Shortage(need uint64) *BudgetError {
	if memory, disk := x.loadsWith(need); disk > memory {
		return &BudgetError{Disk: x.diskWith(need)}
	}
	return &BudgetError{Memory: x.memoryWith(need)}
}

// ShortageForBoard is nil if the budgets have room for an empty board with these settings.
func (s *State) ShortageForBoard(settings *boardpb.BoardSettings) *BudgetError {
	return s.shortageFor(share{memory: emptyBoardMemory(settings)})
}

// ShortageForCopy is nil if the budgets have room for a copy of the named board. That board is in the State of, which is either s
// or the scratch State in which a long operation, such as a fork, builds its board.
func (s *State) ShortageForCopy(of *State, name string) *BudgetError {
	b := of.boards[name]
	if of.hasDiskBudget() != s.hasDiskBudget() { // the prices have changed since that operation began
		return s.shortageFor(s.priced(b))
	}
	return s.shortageFor(b.share)
}

func (s *State) shortageFor(added share) *BudgetError {
	switch total := s.plus(added); {
	case s.memoryLoad(total.memory, 0) > withinBudget:
		return &BudgetError{Memory: total.memory}
	case s.diskLoad(total.disk, 0) > withinBudget:
		return &BudgetError{Disk: total.disk}
	}
	return nil
}

// Room is how many more live bytes fit under the board's cap, and how many under the memory budget.
func (b *Board) Room() (underCap, underBudget uint64) {
	limit := cmp.Or(b.settings.GetMaxBoardBytes(), DefaultBoardBytes)
	budget := BudgetOf(b.view.cluster).Bytes
	freeMemory := budget - min(budget, b.view.memory)
	// Four live bytes take five bytes of memory (see allocated).
	return limit - min(limit, b.head.liveBytes), freeMemory / 5 * 4
}
