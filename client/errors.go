package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"

	"raftboard/client/profile"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errcode"
	"raftboard/transport/certs"
	"raftboard/transport/egress"
	wirepb "raftboard/transport/pb"
)

// Error is a refusal, or the news that a call got no answer. Result is what the server
// said (or what this client says in its place): the code, and with it what the caller
// needs to act. An outcome other than ok (conflict, held, done, …) is an Error too.
type Error struct {
	Result *boardpb.Result
	cause  error // a context's end or a connection's failure, when there is one

	failures   error   // what each endpoint last failed by, if none answered
	boardsHint *string // the hint with which the board refused a write; see advice
}

// Error gives message and hint; nothing should ever compare this text.
func (e *Error) Error() string {
	var b strings.Builder
	if e.isOutcome() {
		b.WriteString(outcomeError(e.Result.Outcome).Error())
	} else {
		b.WriteString(codeError(e.Result.Code).Error())
	}
	if e.Result.Message != "" {
		b.WriteString(": ")
		b.WriteString(e.Result.Message)
	}
	if advice := e.advice(); advice != "" {
		b.WriteString(" (")
		b.WriteString(advice)
		b.WriteString(")")
	}
	return b.String()
}

// Unwrap gives the end of the context or the failure of the connection behind it, or nil.
func (e *Error) Unwrap() error { return e.cause }

// As also finds the reason for which a node's certificate was not trusted.
func (e *Error) As(target any) bool {
	_, isTLS := target.(*x509.UnknownAuthorityError)
	return isTLS && errors.As(e.failures, target)
}

// Is makes errors.Is(err, ErrStaleLease) and its like work.
func (e *Error) Is(target error) bool {
	if (target == certs.ErrNoTLS || target == certs.ErrNeedsTLS) && errors.Is(e.failures, target) {
		return true
	}
	switch t := target.(type) {
	case codeError:
		return e.Result.Code == boardpb.Code(t)
	case outcomeError:
		return e.isOutcome() && e.Result.Outcome == boardpb.Outcome(t)
	case proposedError:
		return e.Result.Code == boardpb.Code_CODE_UNAVAILABLE && e.Result.Proposed == boardpb.Proposed(t)
	}
	return false
}

// codeError is the sentinel of one code. A test holds the list below to the table in internal/errcode.
type codeError boardpb.Code

func (c codeError) Error() string {
	return strings.ToLower(strings.TrimPrefix(boardpb.Code(c).String(), "CODE_"))
}

type proposedError boardpb.Proposed

func (p proposedError) Error() string {
	return "proposed: " + strings.ToLower(strings.TrimPrefix(boardpb.Proposed(p).String(), "PROPOSED_"))
}

// The sentinels for errors.Is, one per code.
var (
	ErrBadRequest          error = codeError(boardpb.Code_CODE_BAD_REQUEST)
	ErrBadKey              error = codeError(boardpb.Code_CODE_BAD_KEY)
	ErrBadPath             error = codeError(boardpb.Code_CODE_BAD_PATH)
	ErrBadEncoding         error = codeError(boardpb.Code_CODE_BAD_ENCODING)
	ErrUndeclaredNamespace error = codeError(boardpb.Code_CODE_UNDECLARED_NAMESPACE)
	ErrNamespaceOverlap    error = codeError(boardpb.Code_CODE_NAMESPACE_OVERLAP)
	ErrWrongMode           error = codeError(boardpb.Code_CODE_WRONG_MODE)
	ErrWrongState          error = codeError(boardpb.Code_CODE_WRONG_STATE)
	ErrForbidden           error = codeError(boardpb.Code_CODE_FORBIDDEN)
	ErrNotFound            error = codeError(boardpb.Code_CODE_NOT_FOUND)
	ErrExists              error = codeError(boardpb.Code_CODE_EXISTS)
	ErrStaleLease          error = codeError(boardpb.Code_CODE_STALE_LEASE)
	ErrLeaseExpired        error = codeError(boardpb.Code_CODE_LEASE_EXPIRED)
	ErrNoLease             error = codeError(boardpb.Code_CODE_NO_LEASE)
	ErrNotHolder           error = codeError(boardpb.Code_CODE_NOT_HOLDER)
	ErrRateLimited         error = codeError(boardpb.Code_CODE_RATE_LIMITED)
	ErrStopping            error = codeError(boardpb.Code_CODE_STOPPING)
	ErrTooLarge            error = codeError(boardpb.Code_CODE_TOO_LARGE)
	ErrCompacted           error = codeError(boardpb.Code_CODE_COMPACTED)
	ErrExpiredRequest      error = codeError(boardpb.Code_CODE_EXPIRED_REQUEST)
	ErrRequestIDReused     error = codeError(boardpb.Code_CODE_REQUEST_ID_REUSED)
	ErrLoopEnded           error = codeError(boardpb.Code_CODE_LOOP_ENDED)
	ErrSlowReader          error = codeError(boardpb.Code_CODE_SLOW_READER)
	ErrReset               error = codeError(boardpb.Code_CODE_RESET)
	ErrUnauthenticated     error = codeError(boardpb.Code_CODE_UNAUTHENTICATED)
	ErrNotActive           error = codeError(boardpb.Code_CODE_NOT_ACTIVE)
	ErrUnavailable         error = codeError(boardpb.Code_CODE_UNAVAILABLE)
	ErrReadTimeout         error = codeError(boardpb.Code_CODE_READ_TIMEOUT)
	ErrInternal            error = codeError(boardpb.Code_CODE_INTERNAL)
	ErrNotInitialized      error = codeError(boardpb.Code_CODE_NOT_INITIALIZED)
	ErrLimitInFlight       error = codeError(boardpb.Code_CODE_LIMIT_IN_FLIGHT)
	ErrLimitWaits          error = codeError(boardpb.Code_CODE_LIMIT_WAITS)
	ErrLimitKeys           error = codeError(boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS)
	ErrLimitLeases         error = codeError(boardpb.Code_CODE_LIMIT_LEASES)
	ErrLimitTxn            error = codeError(boardpb.Code_CODE_LIMIT_TXN)
	ErrLimitBoardBytes     error = codeError(boardpb.Code_CODE_LIMIT_BOARD_BYTES)
	ErrLimitBoards         error = codeError(boardpb.Code_CODE_LIMIT_BOARDS)
	ErrLimitLoops          error = codeError(boardpb.Code_CODE_LIMIT_LOOPS)
	ErrLimitNamespaces     error = codeError(boardpb.Code_CODE_LIMIT_NAMESPACES)
	ErrLimitRequests       error = codeError(boardpb.Code_CODE_LIMIT_REQUESTS)
	ErrLimitCites          error = codeError(boardpb.Code_CODE_LIMIT_CITES)
	ErrLimitSchema         error = codeError(boardpb.Code_CODE_LIMIT_SCHEMA)
	ErrLimitFiles          error = codeError(boardpb.Code_CODE_LIMIT_FILES)
	ErrFenceTag            error = codeError(boardpb.Code_CODE_FENCE_TAG)
	ErrNoMatch             error = codeError(boardpb.Code_CODE_NO_MATCH)
	ErrMultipleMatches     error = codeError(boardpb.Code_CODE_MULTIPLE_MATCHES)
	ErrIsDirectory         error = codeError(boardpb.Code_CODE_IS_DIRECTORY)
	ErrPathConflict        error = codeError(boardpb.Code_CODE_PATH_CONFLICT)
	ErrWatermarkRegression error = codeError(boardpb.Code_CODE_WATERMARK_REGRESSION)
	ErrPresentSetOverflow  error = codeError(boardpb.Code_CODE_PRESENT_SET_OVERFLOW)
	ErrConversations       error = codeError(boardpb.Code_CODE_TOO_MANY_CONVERSATIONS)
	ErrDigestEmpty         error = codeError(boardpb.Code_CODE_DIGEST_EMPTY)
	ErrDigestTooLarge      error = codeError(boardpb.Code_CODE_DIGEST_TOO_LARGE)
	ErrDigestRegressed     error = codeError(boardpb.Code_CODE_DIGEST_REGRESSED)
	ErrStoreUnavailable    error = codeError(boardpb.Code_CODE_STORE_UNAVAILABLE)
	ErrAttachmentLost      error = codeError(boardpb.Code_CODE_ATTACHMENT_LOST)
	ErrLimitAttachments    error = codeError(boardpb.Code_CODE_LIMIT_ATTACHMENTS)

	// ErrNotDone and ErrUnknown tell the two kinds of unavailable apart: never
	// proposed, so safe to repeat; or perhaps done, the answer lost.
	ErrNotDone error = proposedError(boardpb.Proposed_PROPOSED_NO)
	ErrUnknown error = proposedError(boardpb.Proposed_PROPOSED_UNKNOWN)

	// ErrClosed answers calls of a closed client.
	ErrClosed = errors.New("client is closed")
	// ErrLost is the cause of a lease's context when the lease was lost.
	ErrLost = errors.New("lease lost")
	// ErrItemCancelled is the cause of a lease's context when somebody cancelled its item. It also matches ErrLost.
	ErrItemCancelled error = lostError("the item was cancelled")
	// ErrTimeLimit is the cause of a lease's context when the attempt ran out of time. It also matches ErrLost.
	ErrTimeLimit error = lostError("the attempt exceeded its time limit")
	// ErrWorkEnded is the cause of a lease's context when its work ended in order.
	ErrWorkEnded = errors.New("work under the lease ended")
)

// lostError is an ErrLost that says why.
type lostError string

func (e lostError) Error() string { return string(e) }
func (lostError) Unwrap() error   { return ErrLost }

// refusal turns a Result with a code into an error. Outcomes are left to settled.
func refusal(res *boardpb.Result) (*boardpb.Result, error) {
	if res.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		return nil, &Error{Result: res, boardsHint: new(res.Hint)}
	}
	return res, nil
}

// CodeOf gives the code of an error of this package, or CODE_UNSPECIFIED.
func CodeOf(err error) boardpb.Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Result.Code
	}
	return boardpb.Code_CODE_UNSPECIFIED
}

// unanswered is the error of a call that got no result.
func unanswered(proposed boardpb.Proposed, cause error, format string, args ...any) *Error {
	hint := "nothing was done: safe to repeat"
	if proposed == boardpb.Proposed_PROPOSED_UNKNOWN {
		hint = "it may have been done: read before repeating under a new identity"
	}
	return &Error{cause: cause, Result: &boardpb.Result{
		Code:     boardpb.Code_CODE_UNAVAILABLE,
		Proposed: proposed,
		Message:  fmt.Sprintf(format, args...),
		Hint:     hint,
	}}
}

// FieldTLS is the field of an unavailable Result where all nodes failed by one mistake in how TLS is used:
// its hint is the step that mends it. While certificates are exchanged it may pass by itself.
const FieldTLS = "tls"

// unheard is unanswered with what each node was found to suffer from.
func (r *router) unheard(proposed boardpb.Proposed, cause error, what string) *Error {
	causes, step := r.causes()
	e := unanswered(proposed, cause, "%s: %s", what, causes)
	e.failures = errors.Join(r.failures()...)
	if step != "" && proposed == boardpb.Proposed_PROPOSED_NO {
		e.Result.Field, e.Result.Hint = FieldTLS, step
	} else if advice := egress.Advice(r.dialErrors()); advice != "" && proposed == boardpb.Proposed_PROPOSED_NO {
		e.Result.Hint = "nothing was done: " + advice
		e.Result.Message = strings.ReplaceAll(e.Result.Message, " ("+advice+")", "") // a proxy's error has it for each node
	} else if r.c.cfg.login != nil && r.dialErrors() != nil && proposed == boardpb.Proposed_PROPOSED_NO {
		e.Result.Hint = "nothing was done: " + profile.MovedHint
	}
	return e
}

// remedy is the step that mends a mistake in how TLS is used; "" for every other cause.
func remedy(cause error) string {
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var remote *net.OpError
	switch {
	case errors.As(cause, &authority), errors.Is(cause, certs.ErrNeedsTLS):
		return "--cacert names the ca.crt of this cluster's authority"
	case errors.As(cause, &name):
		return "reach it by a name its certificate has, or give --server-name"
	case errors.Is(cause, certs.ErrNoGRPC):
		return "this is not the gRPC port (8970 by default)"
	case errors.As(cause, &remote) && remote.Err.Error() == badCertificate.Error():
		return "show a certificate of this cluster's authority (--cert, --key), or none"
	case errors.As(cause, &remote) && remote.Err.Error() == noProtocol.Error():
		return "this port does not speak HTTP/2: name a gRPC port, or turn on http2 in the proxy (docs/deploy.md)"
	case errors.As(cause, &remote) && remote.Err.Error() == badVersion.Error():
		return "this port does not speak TLS 1.3: turn that on in the proxy (docs/deploy.md)"
	}
	return ""
}

// badCertificate is how a node refuses the certificate of a caller. The type that crypto/tls gives it in an
// error is its own; the words are the same.
const badCertificate = tls.AlertError(42)

// A proxy that is not set up for gRPC ends the handshake with one of these.
const badVersion, noProtocol = tls.AlertError(70), tls.AlertError(120)

// domain is what our servers put into an ErrorInfo.
const domain = "raftboard"

// fromStatus reads the error of a unary call or a stream: the ErrorInfo names the
// code; without one (a proxy, a transport failure) the gRPC status has to do.
func fromStatus(err error) *Error {
	if own, ok := errors.AsType[*Error](err); ok { // the request never left this client
		return own
	}
	st, _ := status.FromError(err)
	res := &boardpb.Result{Message: withoutErrorPage(st.Message()), Code: errcode.FromGRPC(st.Code())}
	for _, d := range st.Details() {
		switch d := d.(type) {
		case *errdetails.ErrorInfo:
			if d.Domain != domain {
				continue
			}
			if n, ok := boardpb.Code_value["CODE_"+d.Reason]; ok {
				res.Code = boardpb.Code(n)
			}
			res.Hint = d.Metadata["hint"]
			switch strings.ToLower(d.Metadata["proposed"]) {
			case "no":
				res.Proposed = boardpb.Proposed_PROPOSED_NO
			case "unknown":
				res.Proposed = boardpb.Proposed_PROPOSED_UNKNOWN
			}
		case *errdetails.RetryInfo:
			res.RetryAfterMs = d.GetRetryDelay().AsDuration().Milliseconds()
		case *boardpb.Result:
			res = d
		}
	}
	return &Error{Result: res, cause: err}
}

// leaderIn finds who leads in the error of a unary call, or nil.
func leaderIn(err error) *wirepb.Leader {
	for _, d := range status.Convert(err).Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.Domain == domain && info.Metadata["leader_addr"] != "" {
			term, _ := strconv.ParseUint(info.Metadata["leader_term"], 10, 64)
			return &wirepb.Leader{NodeId: info.Metadata["leader"], GrpcAddr: info.Metadata["leader_addr"], Term: term}
		}
	}
	return nil
}
