package boardpb

// From feature level 3 on, a new board that names no limits gets these as its limits on a value and on the whole board.
const (
	NewBoardValueBytes = 512 << 10
	WholeBudget        = 1 << 40 // as max_board_bytes: only the cluster's memory budget limits the board
)

// FieldMemoryBudget marks a refusal of the code limit_board_bytes that the cluster's memory budget decided,
// and not the cap of the board. Its got and limit are bytes of memory.
const FieldMemoryBudget = "memory_budget"

// FieldDiskBudget marks such a refusal that the disk budget decided. Its got and limit are live bytes.
const FieldDiskBudget = "disk_budget"

// Where a memory budget comes from.
const (
	BudgetFromMemory     = "memory"   // it follows the member with the least memory
	BudgetFromOperator   = "operator" // an operator has set it
	BudgetFromUpgrade    = "upgrade"  // the cluster held more than that when it rose to feature level 3
	BudgetFromAssumption = "assumed"  // no member has told its memory yet
)

// Where a disk budget comes from, besides BudgetFromOperator. BudgetFromMemory says that it was raised to the memory budget.
const (
	BudgetFromVolume = "volume" // it follows the member whose volume holds the least
	BudgetFromNone   = "none"   // a member has no volume, so large values count against the memory budget
)
