package boardpb

// The limits of an Emit.
const (
	MaxPieceBytes   = 64 << 10  // of one value
	MaxPiecesAtOnce = 1024      // pieces and resets
	MaxEmitBytes    = 512 << 10 // of all values
)
