package terms

// These are values of history.Kind: the operations on a queue's budget that clients record.
const (
	Report     = "report" // a worker reports what its attempt has cost
	ReadBudget = "read_budget"
)

// These are values of check.State: situations that a run must meet to have tested budgets and fair turns.
const (
	HeldByBudget = "claim held back by a spent budget"
	TookTurns    = "grant while another group waited for its turn"
)
