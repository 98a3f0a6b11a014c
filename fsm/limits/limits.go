package limits

// The limits of triggers.
const (
	MaxTriggers   = 256 // of a board
	MaxChainBytes = 200 // of the chain of trigger names that led to an item
)

// The limits of reviews and pointers.
const (
	MaxReviewNoteBytes  = 16 << 10
	MaxPointerNameBytes = 256
	MaxPointerBytes     = 2 << 10
	MaxPointers         = 1024 // on one board
)

// The limits of attachments.
const (
	MaxAttachmentBytes       = 1 << 50 // the most that a board may allow a file, a version or itself
	DefaultAttachmentGraceMs = 30 * 86_400_000
	MinAttachmentGraceMs     = 1000
	MaxAttachmentGraceMs     = 3660 * 86_400_000
)

// MaxOutdatedKeys is the most outdated items that the answer to a retry lists. An item is outdated if it has used a result
// that no longer stands.
const MaxOutdatedKeys = 10
