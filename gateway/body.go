package gateway

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/problem"
	"raftboard/internal/jsonscan"
)

const (
	maxBodyBytes = 4 << 20 // as for one gRPC message
	// smallBodyBytes is how much memory a caller gets without asking the bodyRoom.
	smallBodyBytes = 16 << 10
	// maxBodyDepth leaves room around a value of the 64 levels that a board takes.
	maxBodyDepth = 128
)

var errNoRoom = errors.New("no room for the body")

// serveBuffered reads the body into memory and then calls serve, so that no handler meets a body that is too large, too deep or too
// slow, or one for which the node has no room.
func (room *bodyRoom) serveBuffered(w http.ResponseWriter, r *http.Request, serve func()) {
	if r.ContentLength == 0 {
		serve()
		return
	}
	body, reserved, err := room.read(w, r)
	held := &heldBody{room: room, reserved: reserved}
	defer held.release()
	if r.ContentLength > maxBodyBytes || len(body) > maxBodyBytes {
		refuseUnread(w, r, &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "body", Got: uint64(max(r.ContentLength, 0)), Limit: maxBodyBytes,
			Message: fmt.Sprintf("the body is larger than %d bytes", maxBodyBytes), Hint: "split it over several requests, or send a file with POST /uploads"})
		return
	}
	if err != nil {
		refuseUnreadable(w, r, len(body), err)
		return
	}
	values, depth := jsonscan.Measure(body)
	// With the parameter "text", the body is plain text and may have any brackets. That is no way around the limit, because the routes
	// that parse the body refuse the parameter first.
	if depth > maxBodyDepth && !r.URL.Query().Has("text") {
		problem.Write(w, &boardpb.Result{Code: boardpb.Code_CODE_BAD_ENCODING, Field: "body", Limit: maxBodyDepth,
			Message: fmt.Sprintf("the body is nested deeper than %d levels", maxBodyDepth), Hint: "flatten the value, or store it as a string"})
		return
	}
	if len(body) > smallBodyBytes {
		if held.endTurn, err = room.awaitTurn(r.Context(), len(body), values); err != nil {
			refuseUnreadable(w, r, len(body), errNoRoom)
			return
		}
	}
	held.Reset(body)
	held.whole = slices.Clip(body)
	r.Body, r.ContentLength = held, int64(len(body))
	serve()
}

// read returns what it got of the body, which is a byte too much if that is too large. The caller must release the reserved bytes.
func (room *bodyRoom) read(w http.ResponseWriter, r *http.Request) (body []byte, reserved int64, err error) {
	paced := &pacedBody{body: r.Body, control: http.NewResponseController(w)}
	switch {
	case r.ContentLength > maxBodyBytes:
		return nil, 0, nil
	case r.ContentLength < 0: // it comes in chunks, and may still be small
		if body, err = io.ReadAll(io.LimitReader(paced, smallBodyBytes+1)); err != nil || len(body) <= smallBodyBytes {
			return body, 0, err
		}
		reserved = maxBodyBytes + 1
	case r.ContentLength <= smallBodyBytes:
		body = make([]byte, r.ContentLength)
		n, err := io.ReadFull(r.Body, body)
		return body[:n], 0, err
	default:
		reserved = r.ContentLength
	}
	if !room.reserve(r.Context(), reserved) {
		// Many clients read no answer before they have sent all. An error here is that of a client which has left.
		_, _ = io.Copy(io.Discard, io.LimitReader(paced, maxBodyBytes))
		return nil, 0, errNoRoom
	}
	source, arrived := room.track(paced)
	whole := bytes.NewBuffer(body)
	whole.Grow(int(max(r.ContentLength, 0)) + bytes.MinRead)
	_, err = whole.ReadFrom(io.LimitReader(source, reserved-int64(len(body))))
	arrived()
	if source.cut.Load() {
		return nil, reserved, errNoRoom
	}
	room.held.Release(reserved - int64(whole.Len()))
	return whole.Bytes(), int64(whole.Len()), err
}

func refuseUnreadable(w http.ResponseWriter, r *http.Request, got int, err error) {
	switch {
	case errors.Is(err, errNoRoom):
		refuseUnread(w, r, &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_REQUESTS, Proposed: boardpb.Proposed_PROPOSED_NO, Field: "body",
			Limit: heldBytes, RetryAfterMs: 1000, Hint: "wait and repeat, or ask another node",
			Message: fmt.Sprintf("this node holds at most %d bytes of large requests at a time, and has no room for this one", heldBytes)})
	case errors.Is(err, os.ErrDeadlineExceeded):
		problem.WriteStatus(w, http.StatusRequestTimeout, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "body",
			Message: fmt.Sprintf("only %d bytes of the body arrived in time", got), Hint: "send a body of up to 16 KiB within 10 seconds, and 32 KiB of a larger one every 30 seconds"})
	default:
		refuseUnread(w, r, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "body",
			Message: "the body cannot be read: " + err.Error(), Hint: "send the request again"})
	}
}
