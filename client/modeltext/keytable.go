package modeltext

import (
	"cmp"
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
)

// keyTable lists namespaces within room bytes. To fit, it first leaves out purposes and then whole
// namespaces, both from the end, and says so. The text in rest tells where to find what is missing.
func keyTable(namespaces []*boardpb.Namespace, room int, rest string) string {
	const heading = "Keys (* is one part):\n"
	lines := make([]string, len(namespaces))
	size, note := len(heading), ""
	for i, ns := range namespaces {
		lines[i] = strings.TrimSuffix(ns.GetPattern()+" ("+howWritten(ns)+") "+fence.Line(ns.GetPurpose()), " ") + "\n"
		size += len(lines[i])
	}
	for i := len(lines) - 1; i >= 0 && size+len(note) > room; i-- {
		short := namespaces[i].GetPattern() + " (" + howWritten(namespaces[i]) + ")\n"
		size += len(short) - len(lines[i])
		lines[i] = short
		note = "Some purposes are left out" + rest + ".\n"
	}
	for len(lines) > 0 && size+len(note) > room {
		last := len(lines) - 1
		size -= len(lines[last])
		lines = lines[:last]
		note = fmt.Sprintf("Purposes and %d more patterns are left out%s.\n", len(namespaces)-len(lines), rest)
	}
	return heading + strings.Join(lines, "") + note
}

func howWritten(ns *boardpb.Namespace) string {
	writer := strings.TrimPrefix(ns.GetWriter(), "role:")
	switch ns.GetMode() {
	case boardpb.Mode_MODE_APPEND:
		return "append"
	case boardpb.Mode_MODE_OWNED:
		return "first * is you"
	case boardpb.Mode_MODE_LEASED:
		return strings.TrimSuffix("claim; posted by "+writer, "; posted by ") // just "claim" if no writer is named
	case boardpb.Mode_MODE_SINGLE:
		return "by " + writer
	case boardpb.Mode_MODE_ONCE:
		return "once, by " + cmp.Or(writer, "anyone")
	}
	return "versioned"
}
