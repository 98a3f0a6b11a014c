package boardpb

// From feature level 3 on, a new board that names no limits gets these as its limits on a value and on the whole board.
const (
	NewBoardValueBytes = 512 << 10
	WholeBudget        = 1 << 40 // as max_board_bytes: only the cluster's memory budget limits the board
)

// FieldMemoryBudget is the Field of a refusal with the code limit_board_bytes, if the cause is the cluster's memory budget and
// not the board's own limit. The refusal's Got and Limit are then bytes of memory.
const FieldMemoryBudget = "memory_budget"

// FieldDiskBudget is the Field of such a refusal if the cause is the disk budget. Got and Limit are then bytes of live data.
const FieldDiskBudget = "disk_budget"

// Where a memory budget comes from.
const (
	BudgetFromMemory     = "memory"   // it follows the member with the least memory
	BudgetFromOperator   = "operator" // an operator has set it
	BudgetFromUpgrade    = "upgrade"  // on rising to feature level 3, the cluster already held more than its memory would allow
	BudgetFromAssumption = "assumed"  // no member has told its memory yet
)

// Where a disk budget comes from, besides BudgetFromOperator. BudgetFromMemory says that it was raised to the memory budget.
const (
	BudgetFromVolume = "volume" // it follows the member whose volume holds the least
	BudgetFromNone   = "none"   // a member has no volume, so large values count against the memory budget
)
