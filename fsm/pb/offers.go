package boardpb

// FieldOffered is the Result.Field of a completion that has not taken effect, because the item's holder must review the
// offered result first. See Review.
const FieldOffered = "offered"
