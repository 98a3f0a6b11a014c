package board

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// FieldUncounted marks the ok answer to a post of which some part did not count. Result.Got holds the
// Uncounted flags.
const FieldUncounted = "uncounted"

// The parts of a message that can exceed their limits.
const (
	UncountedTraces = 1 << iota
	UncountedCitations
	UncountedMentions
)

func explainUncounted(r *boardpb.Result) {
	var parts []string
	if r.Got&UncountedTraces != 0 {
		parts = append(parts, fmt.Sprintf("the first %d deliberation lines", state.MaxTraces))
	}
	if r.Got&UncountedCitations != 0 {
		parts = append(parts, fmt.Sprintf("the first %d citations of a line", state.MaxTraceCites))
	}
	if r.Got&UncountedMentions != 0 {
		parts = append(parts, fmt.Sprintf("the first %d names mentioned", state.MaxMentions))
	}
	r.Message = fmt.Sprintf("%s was posted, but only %s count", r.Key, strings.Join(parts, " and "))
	r.Hint = "post the rest in another message"
}
