package state

import (
	"cmp"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/stall"
)

// The memory budget bounds what all boards together take on a node. Every node must refuse the same
// command, so nothing is measured: a board's memory follows from its records by the prices below. They are
// rules of feature level 3, and a test holds them at or above what the heap really grows by.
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
	turnMemory      = 1024 // a group that waits for its turn
	stepByteMemory  = 4    // a byte of the remembered answer to a work batch: a window may have that much room to spare

	postEventBytes = 256 // the text of the event of a post, for an estimate

	itemMemory = keyMemory + leaseMemory + finishMemory + eventMemory + postEventBytes

	// ItemBytes is what the budget counts for a posted item beside its live bytes, in the unit of those.
	ItemBytes = itemMemory * 4 / 5

	// MinMemoryBudget is the least that an operator may set, MaxMemoryBudget the most.
	MinMemoryBudget = 1 << 20
	MaxMemoryBudget = boardpb.WholeBudget

	assumedMemory  = 4 << 30   // of a member, until one has told its own
	processMemory  = 192 << 20 // what a node needs without any board: the program, Raft's cache, calls in flight
	reserveShare   = 4         // results of finished items may go beyond the budget by this fraction of it
	statesAtBudget = 2         // earlier states that a lease keeps while the cluster is at its budget
	eventsAtBudget = 1024      // events that a feed may still grow to then
)

// BudgetError says that a board does not fit into the memory budget.
type BudgetError struct {
	Memory uint64 // what the cluster would count with it, at least
}

func (*BudgetError) Error() string { return "it does not fit into the memory budget" }

// allocated is the memory that so many bytes take: the allocator rounds a size up by at most a quarter.
func allocated(bytes uint64) uint64 { return bytes + bytes/4 }

// SafeBudget is the largest budget that a node with so much memory is sure to hold. A node that installs a
// snapshot or restores a board holds two states at once, each with the reserve, and the rest is for garbage.
func SafeBudget(memory uint64) uint64 { return max((memory-min(memory, processMemory))/3, memory/8) }

// Budget is the memory budget of a cluster, and where it comes from.
type Budget struct {
	Bytes    uint64
	Source   string        // one of boardpb's BudgetFrom constants
	Smallest *boardpb.Node // the member with the least memory, or nil if none has told its own
}

// Reserve is how far the results of finished items may go beyond the budget.
func (b Budget) Reserve() uint64 { return b.Bytes / reserveShare }

// BudgetOf derives the budget from the cluster's record. It applies from feature level 3 on.
func BudgetOf(c *boardpb.ClusterRecord) Budget {
	b := Budget{Source: boardpb.BudgetFromAssumption}
	for _, n := range c.Nodes {
		if !n.Removed && n.MemoryBytes > 0 && (b.Smallest == nil || n.MemoryBytes < b.Smallest.MemoryBytes) {
			b.Smallest, b.Source = n, boardpb.BudgetFromMemory
		}
	}
	switch b.Bytes = min(SafeBudget(cmp.Or(b.Smallest.GetMemoryBytes(), assumedMemory)), MaxMemoryBudget); {
	case c.MemoryBudgetBytes > 0:
		b.Bytes, b.Source = c.MemoryBudgetBytes, boardpb.BudgetFromOperator
	case c.MemoryFloorBytes > b.Bytes:
		b.Bytes, b.Source = c.MemoryFloorBytes, boardpb.BudgetFromUpgrade
	}
	return b
}

// priced is what the board counts against the budget now.
func (b *board) priced() uint64 {
	var unfinished uint64
	for _, c := range b.counts {
		unfinished += c.Ready + c.Held + c.Delayed + c.Blocked + c.Parked + c.Cancelled // a retry needs no more room
	}
	records := messageTable.on(b).len() + markTable.on(b).len() + executionTable.on(b).len() + sparedTable.on(b).len() + b.after.followed
	indexed := boardMemory + namespaceMemory*len(b.counts) + keyMemory*(entryTable.on(b).len()+floorTable.on(b).len()) +
		leaseMemory*leaseTable.on(b).len() + historyMemory*(b.old.Len()+b.named.Len()) + b.surplus + recordMemory*records +
		b.reviewBytes + b.bookkeepingMemory()
	return uint64(indexed) + finishMemory*unfinished + eventMemory*(b.changes.len()+b.notes.len()) +
		allocated(b.head.liveBytes+b.changes.bytes+b.notes.bytes) + uploadMemory(b.newestPart()) + b.storeMemory()
}

// bookkeepingMemory is the price of the records that the budget never refuses. They have limits of their own.
func (b *board) bookkeepingMemory() int {
	records := keptTable.on(b).len() + auditTable.on(b).len() + conflictTable.on(b).len() + pairTable.on(b).len() +
		waitTable.on(b).len() + memberTable.on(b).len() + runsTable.on(b).len()
	return recordMemory*records + loopMemory*(loopTable.on(b).len()+seenTable.on(b).len()+ruleTable.on(b).len()+triggerTable.on(b).len()) +
		readersMemory*readerTable.on(b).len() + turnMemory*turnTable.on(b).len() + stepByteMemory*b.idem.stepBytes + b.firingBytes + int(b.day.memory) + stall.MaxTextBytes*len(b.triggers.stalls) +
		2*loopMemory*b.budgets + b.logs.unlisted.memory + b.logs.lost.memory +
		b.countsBytes + loopMemory*streakTable.on(b).len() + b.closedLogMemory() + b.lineage.runs.memory + b.lineage.ancestry.memory
}

// tableMemory is the price of a table's records.
func tableMemory[V any](b *board, t *plainTable[V], price func(V) int) (memory int) {
	t.on(b).scan(func(_ string, r *Record[V]) bool {
		memory += price(r.newest())
		return true
	})
	return memory
}

// stagedMemory is how much a Txn adds to that.
func stagedMemory[V any](x *Txn, t *plainTable[V], price func(V) int) (memory int) {
	for _, ch := range t.staged(x).list {
		old, _ := t.on(x.b).get(ch.key)
		memory += price(ch.v) - price(old)
	}
	return memory
}

// retriedStates is how many states of a lease record cost retryMemory. l is the newest of them, or nil.
func retriedStates(rec storedLease, l *boardpb.Lease) int {
	if len(l.GetPrevious()) < 2 {
		return 0
	}
	return 1 + rec.earlier()
}

// surplusOfLease is what the states of a lease cost beyond their fixed prices.
func surplusOfLease(rec storedLease, l *boardpb.Lease) int {
	return retryMemory*retriedStates(rec, l) + replacedListsMemory(rec, l, MaxLeaseStates) + lineageMemory(l) +
		repeatedStepMemory(l, rec.earlier()) + finishedMemory(l, rec.earlier()) + roundsMemory(l, rec.earlier())
}

// reprice brings the state's total up to date after a change of a board.
func (s *State) reprice(b *board) {
	was, wasExempt := b.memory, b.exempt
	b.memory, b.exempt = b.priced(), b.pricedExempt()
	s.memory += b.memory - was
	s.exempt += b.exempt - wasExempt
	s.disk -= b.disk
	b.disk = b.pricedOnDisk()
	s.disk += b.disk
}

// MemoryUsed is what all boards count against the budget, with the parts of a restore that is under way.
func (s *State) MemoryUsed() uint64 { return s.memory }
func (v *View) MemoryUsed() uint64  { return v.memory }

// BoardMemory is the share of one board, or 0 if there is no such board.
func (s *State) BoardMemory(name string) uint64 {
	if b := s.boards[name]; b != nil {
		return b.memory
	}
	return 0
}

// Memory is what the board counts against the budget.
func (b *Board) Memory() uint64 { return b.memory }

// EmptyBoardMemory is what a new board with these settings counts.
func EmptyBoardMemory(settings *boardpb.BoardSettings) uint64 {
	return uint64(boardMemory + namespaceMemory*len(settings.GetNamespaces()))
}

// MemoryBeside is what the cluster counts without one board, and without the parts of a restore.
func (s *State) MemoryBeside(name string) uint64 {
	return s.memory - s.BoardMemory(name) - s.BoardMemory(ClusterBoard) + s.boards[ClusterBoard].storeMemory()
}

// MemoryCeiling is the budget with its reserve.
func (s *State) MemoryCeiling() uint64 {
	b := BudgetOf(s.cluster)
	return b.Bytes + b.Reserve()
}

// atBudget tells whether the cluster has used its budget up. Histories then stop growing.
func (s *State) atBudget() bool { return s.AtLevel(Level3) && s.memory > BudgetOf(s.cluster).Bytes }

// MemoryWith is what the cluster would count if this Txn committed with need more live bytes. It takes
// them for a new item, which is the dearest record.
func (x *Txn) MemoryWith(need uint64) uint64 {
	n := x.s.memory + itemMemory + allocated(x.head.liveBytes+need) - allocated(x.b.head.liveBytes)
	return n + uint64(keyMemory*len(entryTable.staged(x).list)+(itemMemory-keyMemory)*(len(leaseTable.staged(x).list)-x.relinked)+x.ReviewGrowth())
}

// FitsBudget tells whether the memory budget has room for need more live bytes. Nothing is given up to make
// that room, because another board may be the one that took it.
func (x *Txn) FitsBudget(need uint64) bool {
	return !x.AtLevel(Level3) || x.MemoryWith(need) <= BudgetOf(x.s.cluster).Bytes
}

// FitsBudgetReserve is FitsBudget for what a full cluster still takes.
func (x *Txn) FitsBudgetReserve(need uint64) bool {
	return !x.AtLevel(Level3) || x.MemoryWith(need) <= x.s.ceilingWith(x.s.exempt)
}

// Room is how many more live bytes fit under the board's cap, and how many under the memory budget.
func (b *Board) Room() (underCap, underBudget uint64) {
	limit, budget := cmp.Or(b.settings.GetMaxBoardBytes(), DefaultBoardBytes), BudgetOf(b.view.cluster).Bytes
	return limit - min(limit, b.head.liveBytes), (budget - min(budget, b.view.memory)) / 5 * 4
}
