package boardpb

// MaxWorkSteps is how many steps a WorkBatch may have.
const MaxWorkSteps = 256

// FieldAnswerFull is the field of a claim in a WorkBatch that was granted nothing, because the answer had no room for
// another item. Items may be ready, so the caller should claim again at once.
const FieldAnswerFull = "answer_full"
