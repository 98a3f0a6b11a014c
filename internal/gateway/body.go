package gateway

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/format/jsonscan"
	"raftboard/internal/gateway/problem"
)

const (
	maxBodyBytes = 4 << 20 // as for one gRPC message
	// smallBodyBytes is how much memory a caller gets before it has sent the bytes.
	smallBodyBytes = 16 << 10
	// maxBodyDepth leaves room around a value of the 64 levels that a board takes.
	maxBodyDepth = 128
)

// bufferBody reads the body into memory, so that no handler meets one that is too large, too deep or
// too slow. It returns false if it has refused the request.
func bufferBody(w http.ResponseWriter, r *http.Request) bool {
	if r.ContentLength == 0 {
		return true
	}
	var body []byte
	var err error
	if 0 < r.ContentLength && r.ContentLength <= smallBodyBytes {
		var n int
		body = make([]byte, r.ContentLength)
		n, err = io.ReadFull(r.Body, body)
		body = body[:n]
	} else if r.ContentLength <= maxBodyBytes {
		body, err = io.ReadAll(io.LimitReader(&pacedBody{body: r.Body, control: http.NewResponseController(w)}, maxBodyBytes+1))
	}
	switch {
	case r.ContentLength > maxBodyBytes || len(body) > maxBodyBytes:
		refuseUnread(w, r, &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "body", Got: uint64(max(r.ContentLength, 0)), Limit: maxBodyBytes,
			Message: fmt.Sprintf("the body is larger than %d bytes", maxBodyBytes), Hint: "split it over several requests, or send a file with POST /uploads"})
	case errors.Is(err, os.ErrDeadlineExceeded):
		problem.WriteStatus(w, http.StatusRequestTimeout, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "body",
			Message: fmt.Sprintf("only %d bytes of the body arrived in time", len(body)), Hint: "send a body of up to 16 KiB within 10 seconds, and 32 KiB of a larger one every 30 seconds"})
	case err != nil:
		refuseUnread(w, r, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "body",
			Message: "the body cannot be read: " + err.Error(), Hint: "send the request again"})
	// With the parameter "text", the body is plain text and may have any brackets. That is no way around the limit, because the routes
	// that parse the body refuse the parameter first.
	case tooDeep(body) && !r.URL.Query().Has("text"):
		problem.Write(w, &boardpb.Result{Code: boardpb.Code_CODE_BAD_ENCODING, Field: "body", Limit: maxBodyDepth,
			Message: fmt.Sprintf("the body is nested deeper than %d levels", maxBodyDepth), Hint: "flatten the value, or store it as a string"})
	default:
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		return true
	}
	return false
}

// tooDeep counts brackets outside strings. The handlers find other faults of the JSON.
func tooDeep(body []byte) bool {
	depth := 0
	for i := 0; i < len(body) && depth <= maxBodyDepth; i++ {
		switch body[i] {
		case '"':
			i = jsonscan.ClosingQuote(body, i)
		case '\\':
			i++
		case '[', '{':
			depth++
		case ']', '}':
			depth = max(depth-1, 0)
		}
	}
	return depth > maxBodyDepth
}
