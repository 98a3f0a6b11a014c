package httpapi

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/format/jsonform"
)

// steeredCounts is the shape of the counts that a refusal has if it follows a partial cancel, retry or edit.
const steeredCounts = "changed?:int dependents?:int held?:int forbidden?:int skipped?:int done?:int outdated?:int outdated_keys?:[string] withdrawn?:int " +
	"children?:int children_left?:int children_left_keys?:[string] children_unknown?:bool"

// A partialError is a refusal with further members, which say what was changed all the same.
type partialError struct {
	error
	changes jsonform.Object
}

func (e partialError) Unwrap() error { return e.error }

// refuseIfPartial returns an error if a cancel, retry or edit has left out selected items, so that `curl -f` fails.
func refuseIfPartial(q *request, total client.Steered, noItems []string, replayed bool) error {
	var reasons []string
	left := uint64(0)
	note := func(count uint64, why string) {
		if count > 0 {
			left += count
			reasons = append(reasons, why)
		}
	}
	note(total.Forbidden, "only their poster, an orchestrator or an operator may change them, with a token that covers them")
	note(uint64(len(noItems)), fmt.Sprintf("there are no such items as %.200q", noItems[:min(len(noItems), 3)]))
	note(total.Skipped, "they have lost their input or a prerequisite, would wait for themselves, or exceed max_rounds")
	if q.endpoint.id == "editItems" { // a cancel counts the leases that it has ended
		note(total.Held, "they are held, so edit them once their attempts end")
	}
	if left == 0 {
		return nil
	}
	const dryRun = false
	counts := slices.DeleteFunc(jsonform.Steered(total, dryRun), func(f jsonform.Field) bool { return f.Name == "outcome" })
	return partialError{refuse(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Field: "left_alone", Replayed: replayed,
		Message: fmt.Sprintf("%d of the selected items were changed, and %d were left alone", total.Changed, left), Hint: strings.Join(reasons, "; ")}), counts}
}
