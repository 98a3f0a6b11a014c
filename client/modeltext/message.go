package modeltext

import (
	"fmt"
	"unicode/utf8"

	"raftboard/internal/fence"
	wirepb "raftboard/transport/pb"
)

// Message shows the bytes of a message between from and to. If they exceed limit or do not fit in an answer, it shows the first
// part and says how to get the rest.
func Message(row *wirepb.ProjectRow, from, to, limit int) string {
	m := row.Message
	head := fmt.Sprintf("- msg:%d by %s, %s, %d bytes%s", m.Sequence, m.Author.GetId(), minute(m.WallMs), len(m.Content), Mark(row.Mark))
	if row.SupersededBy > 0 {
		head += fmt.Sprintf(" [superseded by msg:%d]", row.SupersededBy)
	}
	from, to = runeStart(m.Content, from), runeStart(m.Content, to)
	return Shrink(max(limit, utf8.UTFMax), utf8.UTFMax, func(size int) string {
		end := runeStart(m.Content, min(from+size, to))
		text := Fence(fence.Line(head) + "\ncontent:\n" + m.Content[from:end])
		if end < to {
			text += fmt.Sprintf("\nFor the rest, call bb_read with key msg:%d, from_byte %d", m.Sequence, end)
		}
		return text
	})
}
