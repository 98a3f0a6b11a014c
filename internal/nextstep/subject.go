package nextstep

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// RefusesBoard tells whether a whole board is missing or out of the credential's reach, and not only something on it.
func RefusesBoard(r *boardpb.Result) bool {
	return r.RefusedBoard != "" || strings.HasPrefix(r.Field, "board ")
}

// RefusesKeys tells whether a credential reaches the board, but not the part of it that the call needs.
func RefusesKeys(r *boardpb.Result) bool {
	return r.GetCode() == boardpb.Code_CODE_FORBIDDEN && r.Field == "scope" && !RefusesBoard(r)
}
