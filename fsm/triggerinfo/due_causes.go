package triggerinfo

// What has paused a schedule.
const (
	PausedByRequest = "request"
	PausedByFork    = "fork"
	PausedByImport  = "import"
)

// Why a schedule has not yet posted the item that is due.
const (
	HeldUpByLastItem  = "last_item"
	HeldUpByFullBoard = "full"
	HeldUpUnreadable  = "unreadable"
)
