package nextstep

import (
	"fmt"

	"raftboard/internal/errors/hint"
)

// AfterLargeResult is the step for an item that was parked because its result was too large. It becomes part
// of the item's reason, which is read away from the worker and its flags, so it names the board.
func AfterLargeResult(board, key string) string {
	on := ""
	if board != "default" {
		on = " -b " + hint.Quote(board)
	}
	return fmt.Sprintf("store the result elsewhere and return a reference, or raise the limit, up to 1 MiB, with "+
		"raftboard board settings%s max_value_bytes=N; then raftboard unpark %s%[1]s", on, hint.Quote(key))
}
