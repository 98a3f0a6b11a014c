package boardpb

// FieldOffered is the Result.Field of a completion that has only offered its result; see Review.
const FieldOffered = "offered"
