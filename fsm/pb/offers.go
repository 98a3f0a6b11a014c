package boardpb

// FieldOffered is the Result.Field of a completion that has only offered its result; see Review.
const FieldOffered = "offered"

// The limits of reviews and pointers.
const (
	MaxReviewNoteBytes  = 16 << 10
	MaxPointerNameBytes = 256
	MaxPointerBytes     = 2 << 10
	MaxPointers         = 1024 // on one board
)
