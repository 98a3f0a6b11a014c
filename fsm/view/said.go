package view

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// saidChars is how much of one message a text shows.
const saidChars = 4000

// Saying is a message with what is known of it.
type Saying struct {
	Message      *boardpb.Message
	SupersededBy uint64
	Mark         *boardpb.Mark
}

// Said is a conversation for an agent: between fence tags, each message behind a line that says
// whose it is and what is known to be wrong with it (SPEC F-16, F-18). Lines of a message are kept
// and stand further in, so none of them reads as the beginning of another message. It answers
// bad_request for a nonce that is none.
func Said(b *state.Board, rows []Saying, more bool, nonce string) (string, *boardpb.Result) {
	before := uint64(0)
	if more && len(rows) > 0 {
		before = rows[0].Message.Sequence
	}
	return SaidBefore(b, rows, before, nonce)
}

// SaidBefore is Said with the number before which the conversation goes on, or 0 if it is whole. The rows
// cannot tell: there may be none, and a digest's number is not where it begins.
func SaidBefore(b *state.Board, rows []Saying, before uint64, nonce string) (string, *boardpb.Result) {
	if r := checkNonce(nonce); r != nil {
		return "", r
	}
	var out strings.Builder
	out.WriteString(tag("", nonce) + "\n" + heading(b) + "\n")
	if before > 0 {
		fmt.Fprintf(&out, "(more was said before %s)\n", state.MessageKey(before))
	}
	for _, row := range rows {
		m := row.Message
		via := ""
		if m.ActingFor != "" {
			via = " via " + m.ActingFor
		}
		fmt.Fprintf(&out, "- %s %s by %s%s", wall(m.WallMs), state.MessageKey(m.Sequence), m.Author.GetId(), via)
		if m.Parent > 0 {
			fmt.Fprintf(&out, " to %s", state.MessageKey(m.Parent))
		}
		if row.SupersededBy > 0 {
			fmt.Fprintf(&out, " [superseded by %s]", state.MessageKey(row.SupersededBy))
		}
		if v := row.Mark.GetInvalidation(); v != nil && !v.Erased { // the content says that
			fmt.Fprintf(&out, " [invalidated by %s]", v.Author)
		}
		out.WriteString(rests(row.Mark))
		text, removed := harmlessLines(m.Content).cut(saidChars)
		if removed > 0 {
			fmt.Fprintf(&out, " [cut: %d of its characters]", removed)
		}
		out.WriteString(":\n  " + strings.ReplaceAll(text.text, "\n", "\n  ") + "\n")
	}
	if len(rows) == 0 && before == 0 {
		out.WriteString("(nothing was said)\n")
	}
	return out.String() + tag("/", nonce), nil
}
