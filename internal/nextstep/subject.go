package nextstep

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// RefusesBoard tells whether a whole board is missing or out of the credential's reach, and not only something on it.
func RefusesBoard(r *boardpb.Result) bool {
	return r.RefusedBoard != "" || strings.HasPrefix(r.Field, "board ")
}
