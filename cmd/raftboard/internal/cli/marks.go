package cli

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/format/marktext"
)

// WarnOfMark says what is wrong with a value that a command prints, unless the mark is nil.
func (con *Console) WarnOfMark(m *boardpb.Mark) {
	if m != nil {
		con.WarnOfLoss("warning: %s; %s", marktext.Sentence(m), con.Hint("see {trace $ref}", strings.TrimPrefix(m.Ref, "kv:")))
	}
}
