package modeltext

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
)

const (
	reasonsShown = 4
	reasonBytes  = 1 << 10
)

// Reasons quotes who invalidated the records of some marks, and why. It begins with a line break, and is "" if none of the
// records was itself invalidated.
func Reasons(marks ...*boardpb.Mark) string {
	var rows []string
	for _, m := range marks {
		v := m.GetInvalidation()
		if v == nil {
			continue
		}
		if len(rows) == reasonsShown {
			rows = append(rows, "(for the others, call bb_read with key@version)")
			break
		}
		reason := fence.Line(v.Reason)
		if len(reason) > reasonBytes {
			reason = strings.ToValidUTF8(reason[:reasonBytes], "") + "…"
		}
		rows = append(rows, Ref(m.Ref)+" was invalidated by "+v.Author+labelled("reason", reason))
	}
	if len(rows) == 0 {
		return ""
	}
	return "\n" + Fence(strings.Join(rows, "\n"))
}
