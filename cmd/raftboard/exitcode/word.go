package exitcode

import (
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
)

// Word names an answer as people and scripts read it: "ok", "conflict", "stale_lease".
func Word(r *boardpb.Result) string { return jsonform.Word(r) }

// EnumWord turns a name of the protocol into the word people see: "LEASE_STATE_HELD" is "held".
func EnumWord(name, prefix string) string { return jsonform.EnumWord(name, prefix) }
