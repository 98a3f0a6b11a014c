package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// explainLock words why paths were not granted. It names no path, because a path is an agent's text.
func explainLock(r *boardpb.Result) *boardpb.Result {
	obstacle := r.Holder + " has locked one of these paths, or one above or below it"
	if len(r.Locks) > 0 && r.Locks[0].Waiting {
		obstacle = r.Holder + " was first in line for one of these paths, or one above or below it"
	}
	switch r.Outcome {
	case boardpb.Outcome_OUTCOME_HELD:
		r.Message, r.Hint = obstacle+"; nothing was locked", "wait in line for it, or work on something else first"
	case boardpb.Outcome_OUTCOME_TIMEOUT:
		r.Message, r.Hint = "the wait is over, and "+obstacle+"; nothing was locked", "wait again, or ask "+r.Holder+" for it"
	case boardpb.Outcome_OUTCOME_PENDING:
		r.Message, r.Hint = "the request waits in line behind "+r.Holder, "send it again to go on waiting"
	case boardpb.Outcome_OUTCOME_NOT_READY:
		r.Message = fmt.Sprintf("%s, and waiting would be a deadlock, because a holder waits for one of your locks; nothing was locked", obstacle)
		r.Hint = "unlock your paths, and then lock all that you need in one call"
	}
	return r
}
