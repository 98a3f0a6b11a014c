package cli

import (
	"strings"

	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
)

// WarnOfMark warns that a value which a command prints was marked as wrong, or builds on one that was. m may be nil.
func (con *Console) WarnOfMark(m *boardpb.Mark) {
	if m != nil {
		con.WarnOfLoss("warning: %s; %s", marktext.Sentence(m), con.Hint("see {trace $ref}", strings.TrimPrefix(m.Ref, "kv:")))
	}
}
