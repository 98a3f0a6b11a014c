package nextstep

import (
	"fmt"

	"raftboard/internal/errors/hint"
)

// AfterLargeResult is the advice for an item that was parked because its result was too large. It
// is stored in the item's reason. Whoever reads that does not have the worker's flags, so the
// commands name the board.
func AfterLargeResult(board, key string) string {
	on := ""
	if board != "default" {
		on = " -b " + hint.Quote(board)
	}
	return fmt.Sprintf("store the result elsewhere and return a reference, or raise the limit, up to 1 MiB, with "+
		"raftboard board settings%s max_value_bytes=N; then raftboard retry %s%[1]s", on, hint.Quote(key))
}
