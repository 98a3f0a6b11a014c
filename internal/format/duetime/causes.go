package duetime

// What has paused a schedule.
const (
	PausedByRequest = "request"
	PausedByFork    = "fork"
	PausedByImport  = "import"
)

// Why a due time has no item yet.
const (
	HeldUpByLastItem  = "last_item"
	HeldUpByFullBoard = "full"
	HeldUpUnreadable  = "unreadable"
)
