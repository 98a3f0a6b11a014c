package nextstep

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// MalformedKey is the key or pattern whose form is refused, or "".
func MalformedKey(r *boardpb.Result) string {
	key := r.MalformedKey
	// A node before 0.5.0 has the key only in its message, as the first quoted text.
	refusesForm := r.Code == boardpb.Code_CODE_BAD_KEY || strings.HasPrefix(r.Field, "pattern")
	if _, rest, found := strings.Cut(r.Message, `"`); key == "" && found && refusesForm {
		_, _ = fmt.Sscanf(`"`+rest, "%q", &key)
	}
	return key
}

// RefusesBoard tells whether a whole board is missing or out of the credential's reach, and not only something on it.
func RefusesBoard(r *boardpb.Result) bool {
	olderNodeSays := strings.HasPrefix(r.Message, "board ") || strings.Contains(r.Message, "does not reach board ")
	return r.RefusedBoard != "" || strings.HasPrefix(r.Field, "board ") || olderNodeSays
}
