package errcode

import (
	"google.golang.org/grpc/codes"

	boardpb "raftboard/fsm/pb"
)

// Row says how one code or outcome reaches a caller. Programs depend on the numbers and names of a released row.
type Row struct {
	Exit    int        // of the command line; package exitcode names the numbers
	HTTP    int        // 429 and 503 promise that the same request may succeed later
	GRPC    codes.Code // of a unary call
	Go      string     // the client's sentinel for errors.Is
	Python  string     // the exception; an outcome raises none
	Meaning string     // one sentence for the manual
}

// codeRows is a constant: every code of a refusal.
var codeRows = map[boardpb.Code]Row{
	boardpb.Code_CODE_NOT_FOUND:              {3, 404, codes.NotFound, "ErrNotFound", "NotFound", "The board, key, item or other thing that you named does not exist."},
	boardpb.Code_CODE_EXISTS:                 {4, 409, codes.AlreadyExists, "ErrExists", "Error", "Something of that name exists already."},
	boardpb.Code_CODE_STALE_LEASE:            {4, 409, codes.FailedPrecondition, "ErrStaleLease", "LeaseLost", "The item was claimed again or taken from you."},
	boardpb.Code_CODE_LEASE_EXPIRED:          {4, 409, codes.FailedPrecondition, "ErrLeaseExpired", "LeaseLost", "Your lease ran out, and nobody has claimed the item since."},
	boardpb.Code_CODE_NO_LEASE:               {4, 409, codes.FailedPrecondition, "ErrNoLease", "LeaseLost", "The write needs a lease, and you named none or one that has ended."},
	boardpb.Code_CODE_NOT_HOLDER:             {4, 409, codes.FailedPrecondition, "ErrNotHolder", "LeaseLost", "Another loop holds the lease that you named."},
	boardpb.Code_CODE_LOOP_ENDED:             {4, 409, codes.FailedPrecondition, "ErrLoopEnded", "Error", "Your loop has ended, so the command did not run."},
	boardpb.Code_CODE_WRONG_STATE:            {4, 409, codes.FailedPrecondition, "ErrWrongState", "Error", "The present state of the item, phase or cluster does not allow this."},
	boardpb.Code_CODE_NO_MATCH:               {4, 409, codes.FailedPrecondition, "ErrNoMatch", "Error", "The file does not contain the text to replace."},
	boardpb.Code_CODE_MULTIPLE_MATCHES:       {4, 409, codes.FailedPrecondition, "ErrMultipleMatches", "Error", "The file contains the text to replace more than once."},
	boardpb.Code_CODE_IS_DIRECTORY:           {4, 409, codes.FailedPrecondition, "ErrIsDirectory", "Error", "The path names a directory."},
	boardpb.Code_CODE_PATH_CONFLICT:          {4, 409, codes.FailedPrecondition, "ErrPathConflict", "Error", "The path lies below a file."},
	boardpb.Code_CODE_NOT_INITIALIZED:        {4, 409, codes.FailedPrecondition, "ErrNotInitialized", "Error", "You have accepted no delta of this conversation yet."},
	boardpb.Code_CODE_WATERMARK_REGRESSION:   {4, 409, codes.FailedPrecondition, "ErrWatermarkRegression", "Error", "The delta would end before what you have already read."},
	boardpb.Code_CODE_DIGEST_REGRESSED:       {4, 409, codes.FailedPrecondition, "ErrDigestRegressed", "Error", "The digest would hide an older one without covering more."},
	boardpb.Code_CODE_UNAVAILABLE:            {5, 503, codes.Unavailable, "ErrUnavailable", "Unavailable", "No leader answered in time."},
	boardpb.Code_CODE_READ_TIMEOUT:           {5, 503, codes.DeadlineExceeded, "ErrReadTimeout", "Unavailable", "The node did not reach the revision that you asked for in time."},
	boardpb.Code_CODE_STORE_UNAVAILABLE:      {5, 503, codes.Unavailable, "ErrStoreUnavailable", "NotDone", "The store of attachments is down or full, or the nodes do not share one."},
	boardpb.Code_CODE_UNAUTHENTICATED:        {6, 401, codes.Unauthenticated, "ErrUnauthenticated", "Forbidden", "The credential is missing, unknown, expired or revoked."},
	boardpb.Code_CODE_FORBIDDEN:              {6, 403, codes.PermissionDenied, "ErrForbidden", "Forbidden", "Your role or scope, the key's owner or a hook does not allow this."},
	boardpb.Code_CODE_BAD_REQUEST:            {7, 400, codes.InvalidArgument, "ErrBadRequest", "Error", "An argument is wrong, and `field` names it."},
	boardpb.Code_CODE_BAD_KEY:                {7, 400, codes.InvalidArgument, "ErrBadKey", "Error", "The key or pattern is malformed."},
	boardpb.Code_CODE_BAD_PATH:               {7, 400, codes.InvalidArgument, "ErrBadPath", "Error", "The path of the shared file is malformed."},
	boardpb.Code_CODE_BAD_ENCODING:           {7, 400, codes.InvalidArgument, "ErrBadEncoding", "Error", "The text is not UTF-8, or contains a NUL."},
	boardpb.Code_CODE_UNDECLARED_NAMESPACE:   {7, 409, codes.FailedPrecondition, "ErrUndeclaredNamespace", "Error", "No namespace matches the key."},
	boardpb.Code_CODE_WRONG_MODE:             {7, 409, codes.FailedPrecondition, "ErrWrongMode", "Error", "The namespace's mode or the board's settings rule out this operation."},
	boardpb.Code_CODE_NAMESPACE_OVERLAP:      {7, 400, codes.InvalidArgument, "ErrNamespaceOverlap", "Error", "Two namespaces of the schema match the same key."},
	boardpb.Code_CODE_REQUEST_ID_REUSED:      {7, 400, codes.InvalidArgument, "ErrRequestIDReused", "Error", "Another request has used this idempotency key or sequence number."},
	boardpb.Code_CODE_TOO_LARGE:              {7, 413, codes.InvalidArgument, "ErrTooLarge", "Error", "The value, the request or the answer is too large."},
	boardpb.Code_CODE_LIMIT_SCHEMA:           {7, 400, codes.InvalidArgument, "ErrLimitSchema", "Error", "The phase does not allow this key, or there are too many phases."},
	boardpb.Code_CODE_FENCE_TAG:              {7, 400, codes.InvalidArgument, "ErrFenceTag", "Error", "The file would contain a tag that marks other agents' text."},
	boardpb.Code_CODE_DIGEST_EMPTY:           {7, 400, codes.InvalidArgument, "ErrDigestEmpty", "Error", "The digest has no text."},
	boardpb.Code_CODE_DIGEST_TOO_LARGE:       {7, 413, codes.InvalidArgument, "ErrDigestTooLarge", "Error", "The digest is too long."},
	boardpb.Code_CODE_RATE_LIMITED:           {8, 429, codes.ResourceExhausted, "ErrRateLimited", "RateLimited", "You write to shared files too often."},
	boardpb.Code_CODE_LIMIT_REQUESTS:         {8, 429, codes.ResourceExhausted, "ErrLimitRequests", "RateLimited", "The node has too many calls, or you call it too often."},
	boardpb.Code_CODE_LIMIT_IN_FLIGHT:        {8, 429, codes.ResourceExhausted, "ErrLimitInFlight", "RateLimited", "The loop has too many unanswered commands."},
	boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS: {8, 429, codes.ResourceExhausted, "ErrLimitKeys", "RateLimited", "Too many idempotency keys were used within an hour."},
	boardpb.Code_CODE_LIMIT_LOOPS:            {8, 429, codes.ResourceExhausted, "ErrLimitLoops", "RateLimited", "The board has too many loops."},
	boardpb.Code_CODE_LIMIT_WAITS:            {8, 429, codes.ResourceExhausted, "ErrLimitWaits", "RateLimited", "The loop or the board has too many waits."},
	boardpb.Code_CODE_LIMIT_LEASES:           {8, 409, codes.ResourceExhausted, "ErrLimitLeases", "Error", "The loop holds too many leases."},
	boardpb.Code_CODE_LIMIT_TXN:              {8, 400, codes.ResourceExhausted, "ErrLimitTxn", "Error", "The transaction or claim has too many parts."},
	boardpb.Code_CODE_LIMIT_CITES:            {8, 400, codes.ResourceExhausted, "ErrLimitCites", "Error", "The write cites too many records."},
	boardpb.Code_CODE_LIMIT_BOARD_BYTES:      {8, 409, codes.ResourceExhausted, "ErrLimitBoardBytes", "Error", "The board is full, or the cluster's memory or disk budget is used up."},
	boardpb.Code_CODE_LIMIT_BOARDS:           {8, 409, codes.ResourceExhausted, "ErrLimitBoards", "Error", "The cluster has too many boards."},
	boardpb.Code_CODE_LIMIT_NAMESPACES:       {8, 409, codes.ResourceExhausted, "ErrLimitNamespaces", "Error", "The schema has too many namespaces."},
	boardpb.Code_CODE_LIMIT_FILES:            {8, 409, codes.ResourceExhausted, "ErrLimitFiles", "Error", "Shared files or members have reached the limit that `field` names."},
	boardpb.Code_CODE_LIMIT_ATTACHMENTS:      {8, 409, codes.ResourceExhausted, "ErrLimitAttachments", "Error", "The board has no room for more attachments."},
	boardpb.Code_CODE_PRESENT_SET_OVERFLOW:   {8, 409, codes.ResourceExhausted, "ErrPresentSetOverflow", "Error", "You have marked too many unread messages as known."},
	boardpb.Code_CODE_TOO_MANY_CONVERSATIONS: {8, 409, codes.ResourceExhausted, "ErrConversations", "Error", "You follow too many conversations."},
	boardpb.Code_CODE_COMPACTED:              {1, 410, codes.OutOfRange, "ErrCompacted", "Gone", "The board no longer keeps that revision."},
	boardpb.Code_CODE_RESET:                  {1, 410, codes.OutOfRange, "ErrReset", "Gone", "The board was restored or created again, so read it afresh."},
	boardpb.Code_CODE_STOPPING:               {1, 409, codes.FailedPrecondition, "ErrStopping", "Error", "The board is closed and takes no writes."},
	boardpb.Code_CODE_EXPIRED_REQUEST:        {1, 409, codes.FailedPrecondition, "ErrExpiredRequest", "Error", "The request is too old to repeat, and its first answer is gone."},
	boardpb.Code_CODE_SLOW_READER:            {1, 409, codes.Aborted, "ErrSlowReader", "Unavailable", "The node ended a stream that you read too slowly."},
	boardpb.Code_CODE_NOT_ACTIVE:             {1, 409, codes.FailedPrecondition, "ErrNotActive", "Error", "This needs a higher feature level than the cluster or node has."},
	boardpb.Code_CODE_ATTACHMENT_LOST:        {1, 500, codes.DataLoss, "ErrAttachmentLost", "Error", "An attached file is missing from the store, or damaged."},
	boardpb.Code_CODE_INTERNAL:               {1, 500, codes.Internal, "ErrInternal", "Error", "The command met a bug in raftboard."},
}

// outcomeRows is a constant: every outcome but ok.
var outcomeRows = map[boardpb.Outcome]Row{
	boardpb.Outcome_OUTCOME_CONFLICT:  {4, 409, codes.OK, "ErrConflict", "", "The key has another version than you named, or a guard failed."},
	boardpb.Outcome_OUTCOME_HELD:      {4, 409, codes.OK, "ErrHeld", "", "Another loop holds the item or the phase."},
	boardpb.Outcome_OUTCOME_DONE:      {4, 409, codes.OK, "ErrDone", "", "The item is finished already."},
	boardpb.Outcome_OUTCOME_NOT_READY: {4, 409, codes.OK, "ErrNotReady", "", "The item is delayed, blocked or parked, or the phase lacks an input."},
	boardpb.Outcome_OUTCOME_NOT_SEEN:  {4, 409, codes.OK, "ErrNotSeen", "", "Your loop has not viewed the current version of the file."},
	boardpb.Outcome_OUTCOME_ESCALATED: {4, 409, codes.OK, "ErrEscalated", "", "A supervisor will decide the conflict."},
	boardpb.Outcome_OUTCOME_TIMEOUT:   {124, 409, codes.OK, "ErrTimeout", "", "There was nothing to claim, or a wait ended without news."},
	boardpb.Outcome_OUTCOME_CANCELLED: {4, 409, codes.OK, "ErrCancelled", "", "The wait was cancelled on the board."},
	boardpb.Outcome_OUTCOME_PENDING:   {4, 409, codes.OK, "", "", "The wait goes on, and a gRPC caller repeats the request to hear its end."},
}

// assumed is a constant: the codes that the Go client assumes for a gRPC status that names none,
// such as a proxy's.
var assumed = []boardpb.Code{boardpb.Code_CODE_BAD_REQUEST, boardpb.Code_CODE_NOT_FOUND, boardpb.Code_CODE_EXISTS,
	boardpb.Code_CODE_FORBIDDEN, boardpb.Code_CODE_UNAUTHENTICATED, boardpb.Code_CODE_LIMIT_REQUESTS, boardpb.Code_CODE_INTERNAL}

// Of gives the row of an answer that is not ok.
func Of(r *boardpb.Result) Row {
	if r.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		return OfCode(r.GetCode())
	}
	return OfOutcome(r.GetOutcome())
}

// OfCode gives the row of a code. A newer node may send a code that has no row here. It gets the most general values.
func OfCode(code boardpb.Code) Row {
	if row, known := codeRows[code]; known {
		return row
	}
	return Row{Exit: 1, HTTP: 409, GRPC: codes.Unknown}
}

// OfOutcome gives the row of an outcome. One that only a newer node knows counts as a conflict.
func OfOutcome(outcome boardpb.Outcome) Row {
	if row, known := outcomeRows[outcome]; known {
		return row
	}
	return outcomeRows[boardpb.Outcome_OUTCOME_CONFLICT]
}

// FromGRPC gives the code for a gRPC status that does not name one.
func FromGRPC(status codes.Code) boardpb.Code {
	if status == codes.DataLoss {
		return boardpb.Code_CODE_INTERNAL
	}
	for _, code := range assumed {
		if codeRows[code].GRPC == status {
			return code
		}
	}
	return boardpb.Code_CODE_UNAVAILABLE
}
