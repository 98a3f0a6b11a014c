package terms

// Answer is a value of history.Kind: a person answers a question. Args.Value is the answer.
const Answer = "answer"

// The steps of a parent in the workload "rework".
const (
	StepBeforeWait = "plan"
	StepAfterWait  = "summary" // its value is the list of the wait's rows
)

// ParentResult is the result of such a parent: the values of its two steps.
type ParentResult struct {
	Plan    string    `json:"plan"`
	Summary []WaitRow `json:"summary"`
}

// These are values of check.State: situations that a run must meet to have tested rework.
const (
	RedoneForResult  = "parent redone for a new result"
	RedoneForFailure = "parent redone for a mended child"
	RedoneForAnswer  = "parent redone for a new answer"
	StrangerRefused  = "question refused to a stranger"
	CancelBelowDone  = "cancel below a done child"
	CancelInSteps    = "cancel of a tree in several steps"
	CancelWhileHeld  = "cancel of a tree with a running job"
)
