package refusal

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errcode"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// errorDomain is the domain of every ErrorInfo this server sends.
const errorDomain = "raftboard"

// StatusOf turns a refusal into the error of a unary call. The status has the gRPC code from package errcode, exactly one
// ErrorInfo, the standard details that apply, and last the Result itself. So a unary caller learns as much as one on a session
// stream, which gets the Result directly. StatusOf returns nil for nil, and for a Result that is no refusal.
func StatusOf(r *boardpb.Result, leader *wirepb.Leader) error {
	if r.GetCode() == boardpb.Code_CODE_UNSPECIFIED {
		return nil
	}
	message := r.Message
	if message == "" {
		message = reasonOf(r.Code)
	}
	st := status.New(errcode.OfCode(r.Code).GRPC, message)
	with, err := st.WithDetails(detailsOf(r, leader)...)
	if err != nil { // only a detail that cannot be encoded; the plain status still says what happened
		return st.Err()
	}
	return with.Err()
}

// ResultFromError finds the Result in the error of a unary call; nil if there is none.
func ResultFromError(err error) *boardpb.Result {
	for _, d := range status.Convert(err).Details() {
		if r, ok := d.(*boardpb.Result); ok {
			return r
		}
	}
	return nil
}

// reasonOf is the name of a code in an ErrorInfo: UPPER_SNAKE, without the enum's prefix.
func reasonOf(code boardpb.Code) string {
	return strings.TrimPrefix(code.String(), "CODE_")
}

func detailsOf(r *boardpb.Result, leader *wirepb.Leader) []protoadapt.MessageV1 {
	details := []protoadapt.MessageV1{&errdetails.ErrorInfo{
		Reason: reasonOf(r.Code), Domain: errorDomain, Metadata: metadataOf(r, leader),
	}}
	if r.RetryAfterMs > 0 {
		after := time.Duration(r.RetryAfterMs) * time.Millisecond
		details = append(details, &errdetails.RetryInfo{RetryDelay: durationpb.New(after)})
	}
	switch errcode.OfCode(r.Code).GRPC {
	case codes.InvalidArgument:
		if r.Field != "" {
			details = append(details, &errdetails.BadRequest{FieldViolations: []*errdetails.BadRequest_FieldViolation{
				{Field: r.Field, Description: r.Message},
			}})
		}
	case codes.NotFound:
		details = append(details, &errdetails.ResourceInfo{ResourceType: "raftboard", ResourceName: r.Key})
	case codes.ResourceExhausted:
		details = append(details, &errdetails.QuotaFailure{Violations: []*errdetails.QuotaFailure_Violation{
			{Subject: reasonOf(r.Code), Description: fmt.Sprintf("limit %d, got %d", r.Limit, r.Got)},
		}})
	}
	return append(details, protoadapt.MessageV1Of(r))
}

// metadataOf lists what a caller needs to act, as text. It never carries what another
// agent wrote (SPEC F-16): no value and no reason of a failure.
func metadataOf(r *boardpb.Result, leader *wirepb.Leader) map[string]string {
	m := map[string]string{}
	text := func(name, value string) {
		if value != "" {
			m[name] = value
		}
	}
	number := func(name string, value uint64) {
		if value != 0 {
			m[name] = strconv.FormatUint(value, 10)
		}
	}
	text("hint", r.Hint)
	text("field", r.Field)
	text("key", r.Key)
	text("namespace", r.Namespace)
	text("author", r.Author)
	text("holder", r.Holder)
	text("loop", r.Loop)
	text("incarnation", r.Incarnation)
	number("rev", r.Rev)
	number("version", r.Version)
	number("generation", r.Generation)
	number("your_version", r.YourVersion)
	number("your_generation", r.YourGeneration)
	number("got", r.Got)
	number("limit", r.Limit)
	number("oldest_rev", r.OldestRev)
	number("expires_in_ms", uint64(max(r.ExpiresInMs, 0)))
	number("retry_after_ms", uint64(max(r.RetryAfterMs, 0)))
	switch r.Proposed {
	case boardpb.Proposed_PROPOSED_NO:
		m["proposed"] = "no"
	case boardpb.Proposed_PROPOSED_UNKNOWN:
		m["proposed"] = "unknown"
	}
	text("leader", leader.GetNodeId())
	text("leader_addr", leader.GetGrpcAddr())
	number("leader_term", leader.GetTerm())
	return m
}

// New makes a refusal that a node decides by itself, before the call reaches the Raft log.
func New(code boardpb.Code, message, hint string) *boardpb.Result {
	return &boardpb.Result{Code: code, Message: message, Hint: hint}
}

// BadField makes a bad_request that names the field.
func BadField(field, message, hint string) *boardpb.Result {
	r := New(boardpb.Code_CODE_BAD_REQUEST, message, hint)
	r.Field = field
	return r
}

// NoBoard makes a not_found for a whole board. The argument what completes the message, as in "does not exist".
func NoBoard(name, what, hint string) *boardpb.Result {
	name = strings.ToValidUTF8(Clip(name, 64), "")
	r := New(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("board %q %s", name, what), hint)
	r.RefusedBoard = name
	return r
}

// NewerCaller refuses a request with fields that this server does not know, because ignoring them could change its meaning.
func NewerCaller(where string) *boardpb.Result {
	return BadField(where, "the request has fields this server does not know: it is older than the caller", "upgrade the servers first")
}

// NotDone answers a command that was certainly not proposed: safe to repeat anywhere.
func NotDone(message, hint string) *boardpb.Result {
	r := New(boardpb.Code_CODE_UNAVAILABLE, message, hint)
	r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, RetryAfterMs
	return r
}

// Unknown answers a command that may or may not take effect. It may be repeated only in a way that lets the board recognize the
// repeat, as the hint says.
func Unknown(message string) *boardpb.Result {
	r := New(boardpb.Code_CODE_UNAVAILABLE, message,
		"repeat it with the same loop and seq, or the same idempotency key: it takes effect once")
	r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_UNKNOWN, RetryAfterMs
	return r
}

// RetryAfterMs is the pause suggested with unavailable.
const RetryAfterMs = 100

// ResultOf turns an error of package node into a Result. An error that does not say what became of the command counts as an
// unknown outcome.
func ResultOf(err error) *boardpb.Result {
	var refused *node.Refused
	if errors.As(err, &refused) {
		return refused.Result
	}
	var known interface {
		error
		Result() *boardpb.Result
	}
	if errors.As(err, &known) {
		r := known.Result()
		if r.RetryAfterMs == 0 && r.Code == boardpb.Code_CODE_UNAVAILABLE {
			r.RetryAfterMs = RetryAfterMs
		}
		return r
	}
	return Unknown(err.Error())
}

// WasNotDone tells whether a command was certainly not proposed, so that it may be repeated at any node.
func WasNotDone(r *boardpb.Result) bool {
	return r.Code == boardpb.Code_CODE_UNAVAILABLE && r.Proposed == boardpb.Proposed_PROPOSED_NO
}

// Clip shortens what a stranger sent before it is shown in a message.
func Clip(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}
