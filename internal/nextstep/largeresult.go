package nextstep

import (
	"fmt"

	"raftboard/internal/hint"
)

// AfterLargeResult is the advice for an item that was parked because its result was too large. It
// is stored in the item's reason. Whoever reads that does not have the worker's flags, so the
// commands name the board. setting is the name of the limit, or "" if no board takes such a result.
func AfterLargeResult(board, key, setting string) string {
	on := ""
	if board != "default" {
		on = " -b " + hint.Quote(board)
	}
	remedy := "let the job attach it as a file"
	if setting != "" {
		remedy = fmt.Sprintf("raise the limit with raftboard board settings%s %s", on, hint.Quote(setting+"=1MiB"))
	}
	return fmt.Sprintf("%s; then raftboard retry %s%s", remedy, hint.Quote(key), on)
}
