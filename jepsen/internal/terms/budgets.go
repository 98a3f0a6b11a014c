package terms

// These are values of history.Kind.
const (
	Report     = "report" // of what an attempt has cost
	ReadBudget = "read_budget"
)

// These are values of check.State.
const (
	HeldByBudget = "claim held back by a spent budget"
	TookTurns    = "grant while another group waited for its turn"
)
