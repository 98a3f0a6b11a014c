package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// explainPhase puts right what an answer about a phase says: the rules of its lock are those of
// leases, the way on is another.
func explainPhase(r *boardpb.Result) {
	if r.Outcome == boardpb.Outcome_OUTCOME_HELD {
		r.Hint = "work on another phase, or try again when the time is up; see who holds it: {why $key}"
	}
	switch r.Code {
	case boardpb.Code_CODE_STALE_LEASE:
		r.Hint = "stop this work: read the phase, and lock it again if it is still yours to do"
	case boardpb.Code_CODE_LEASE_EXPIRED, boardpb.Code_CODE_NO_LEASE:
		r.Hint = "lock it again, unless it is completed: {phase-lock $phase}"
	case boardpb.Code_CODE_NOT_HOLDER:
		r.Hint = "only the loop that locked it writes under its lock; it ends with phase unlock, or with that loop"
	case boardpb.Code_CODE_NOT_FOUND:
		r.Hint = "see what there is: {phase-list}"
	case boardpb.Code_CODE_FORBIDDEN:
		if r.Field == fieldOwner {
			r.Hint = "its owner completes it; who locks it becomes its owner: {phase-lock $phase}"
		}
	case boardpb.Code_CODE_BAD_REQUEST:
		explainPhaseRequest(r)
	}
}

func explainPhaseRequest(r *boardpb.Result) {
	switch r.Field {
	case fieldGeneration:
		r.Hint = "name the generation that phase lock answered"
	case FieldVersionRead:
		r.Message, r.Hint = fmt.Sprintf("version_read: %s is at version %d, there is no version %d", r.Key, r.Limit, r.Got), "read it again"
	case FieldInputs:
		r.Message = fmt.Sprintf("inputs: version %d of a phase that %s names never was; the newest is %d", r.Got, r.Key, r.Limit)
		r.Hint = "name phases at versions that were read: {phase-list}"
	case FieldDependencies:
		r.Message = fmt.Sprintf("dependencies: %s depends on a phase that is not there, or in the end on itself", r.Key)
		r.Hint = "define the phases that it needs first"
	}
}
