package boardpb

// MaxWorkSteps is how many steps a WorkBatch may have.
const MaxWorkSteps = 256

// FieldAnswerFull is the field of a claim in a WorkBatch that was granted nothing, because the answer had no room for
// another item. Items may be ready, so the caller should claim again at once.
const FieldAnswerFull = "answer_full"

// FieldRunsAlone is the field of a claim that was to add an item to a batch (WorkStep.Joins), and was granted nothing, because
// an item past its first attempt would have shared the batch with others. The next item keeps its place in the queue.
const FieldRunsAlone = "runs_alone"

// RunsAlone builds the answer with FieldRunsAlone for a claim of a pattern.
func RunsAlone(pattern string) *Result {
	return &Result{Outcome: Outcome_OUTCOME_TIMEOUT, Key: pattern, Field: FieldRunsAlone,
		Message: "the batch ends here, because an item runs alone from its second attempt on", Hint: "claim again in the next batch"}
}
