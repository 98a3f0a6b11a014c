package board

import (
	"fmt"

	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
)

// The cases of refusals about outdated items, in Result.Field. All have the code wrong_state.
const (
	FieldNothingToAccept = "nothing_to_accept"
	FieldNotOutdated     = "not_outdated"
	FieldNoSuchStep      = "no_such_step"
	FieldLostSteps       = "lost_steps"      // an item that a done job had waited for was removed
	FieldOutdatedOrigin  = "outdated_origin" // the job or the trigger's cause that an item comes from cannot be redone by this retry
	FieldForgottenChild  = "forgotten_child" // only a job can bring it back, by posting it again
	fieldStillLacks      = "still_lacks"     // a retry would not mend what the board has parked or cancelled the item for
)

// explainOutdated words those refusals. It passes any other answer on to explainQueue.
func explainOutdated(r *boardpb.Result) (message, hint string) {
	switch r.Field {
	case FieldNothingToAccept:
		return fmt.Sprintf("%s has nothing to accept: it is neither outdated nor kept from running by its input, and an invalidated result can only be redone", r.Key),
			"see how it stands: {why $key}"
	case FieldNotOutdated:
		return r.Key + " is not outdated, or is an item that a trigger or a job replaces with another", "see how it stands: {why $key}"
	case FieldOutdatedOrigin:
		return r.Key + " was posted from outdated work of another item, which this retry cannot redo: it is running, parked, cancelled, gone or not yours to change",
			"see what to do: {why $key}; or use this item as it is: {accept $key}"
	case FieldNoSuchStep:
		return fmt.Sprintf("the job of %s has no stored step and no answered wait of this name", r.Key),
			"look up the name in its steps and waits, or start it afresh: {retry-afresh $key}"
	case FieldLostSteps:
		return fmt.Sprintf("%s cannot go on from its steps, because an item that it had waited for was removed", r.Key),
			"keep its result: {accept $key}; or run it and all its children again: {retry-done $key}"
	case FieldForgottenChild:
		return r.Key + " no longer counts, because the job that posted it has gone back to an earlier step, or started afresh",
			marktext.ForgottenAdvice
	case fieldStillLacks:
		return fmt.Sprintf("%s would not run, because its input is still removed, sent back or invalidated", r.Key),
			"run it with the inputs that it has now: {accept $key}"
	}
	return explainQueue(r)
}
