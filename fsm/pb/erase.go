package boardpb

// FieldErased is the field of the refusal not_found for a value that was erased.
const FieldErased = "erased"
