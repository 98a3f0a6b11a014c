package boardpb

// MaxWorkSteps is how many steps a WorkBatch may have.
const MaxWorkSteps = 256

// FieldAnswerFull is the Result.Field of a claim in a WorkBatch that was granted nothing, because the answer had no room for
// another item. Items may be ready, so the caller should claim again at once.
const FieldAnswerFull = "answer_full"

// FieldRunsAlone is the Result.Field of a claim that was to add an item to a batch (WorkStep.Joins), but was granted nothing.
// An item runs alone from its second attempt on, and the grant would have put such an item into a batch with others. The item
// that was not granted keeps its place in the queue.
const FieldRunsAlone = "runs_alone"

// RunsAlone builds the answer with FieldRunsAlone for a claim of a pattern.
func RunsAlone(pattern string) *Result {
	return &Result{Outcome: Outcome_OUTCOME_TIMEOUT, Key: pattern, Field: FieldRunsAlone,
		Message: "the batch ends here, because an item runs alone from its second attempt on", Hint: "claim again in the next batch"}
}
