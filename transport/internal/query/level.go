package query

import (
	"context"
	"strconv"

	"google.golang.org/grpc/metadata"

	"raftboard/fsm/state"
)

// LevelHeader is the metadata in which a caller states the highest feature level that it knows.
const LevelHeader = "raftboard-level"

// CallerLevel is that level, or 1 if the caller states none.
func CallerLevel(ctx context.Context) uint32 {
	level := uint32(1)
	for _, stated := range metadata.ValueFromIncomingContext(ctx, LevelHeader) {
		if known, err := strconv.ParseUint(stated, 10, 32); err == nil {
			level = max(level, uint32(known))
		}
	}
	return level
}

// KnowsAttachments tells whether the caller can work on items that have files.
func KnowsAttachments(ctx context.Context) bool { return CallerLevel(ctx) >= state.Level4 }
