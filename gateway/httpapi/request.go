package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/partway"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/gateway/lease"
	"raftboard/gateway/meant"
	"raftboard/gateway/problem"
	"raftboard/internal/nextstep"
	"raftboard/transport/inprocess"
)

const (
	headerIdempotencyKey = "Idempotency-Key"
	headerReplayed       = "Idempotent-Replayed"
	headerAgent          = "Raftboard-Agent"
	headerCallID         = "Raftboard-Call-Id"
	headerForgetLane     = "Raftboard-Forget-Lane"
	headerIncarnation    = "Raftboard-Incarnation"
	headerItem           = "Raftboard-Item"
	headerJob            = "Raftboard-Job"
	headerMark           = "Raftboard-Mark"
	headerRef            = "Raftboard-Ref"
	headerRev            = "Raftboard-Rev"
	headerServerTiming   = "Server-Timing"
	headerStale          = "Raftboard-Stale"

	mediaJSON = "application/json"
	mediaFile = "application/octet-stream"
)

// errAnswered tells request.serve that a handler has written its answer itself.
var errAnswered = errors.New("the handler has answered")

// A request is what a handler works with besides its input.
type request struct {
	// ctx carries the Idempotency-Key, so pass it to one write only. For further writes use r.Context(), which has no key.
	ctx            context.Context
	idempotencyKey string // "" if the caller sent none
	caller         *caller.Caller
	board          *client.Board // of the path's {board}, if it has one
	loops          *lease.Loops
	w              http.ResponseWriter
	r              *http.Request

	api      *api
	endpoint *endpoint
	segments []string
	body     []byte // see readBody
	replay   *caller.Replay
	status   int // the HTTP status of a success, if it is not 200
	lean     leanGrants
	readTime inprocess.ReadTime
	shown    stamp // the revision to report in the headers if q.board has seen none, as after a read of events
}

func (q *request) serve() {
	var answer jsonform.Object
	q.ctx = partway.Track(q.ctx)
	err := q.prepare()
	if err == nil {
		answer, err = q.endpoint.handler.serve(q)
	}
	switch {
	case err == nil:
		if answer.Get("replayed") == true {
			q.w.Header().Set(headerReplayed, "true")
		}
		answer.AddSet("header_note", q.noteOnNameHeader())
		const oneLine = false
		body := q.api.answers.Get(256 + q.lean.room)
		body = append(jsonform.AppendJSON(body, q.lean.announce(answer), oneLine), '\n')
		q.send(mediaJSON, body)
		q.api.answers.Put(body)
	case !errors.Is(err, errAnswered):
		q.sendProblem(err)
	}
}

// prepare finds the caller and the board, and reads the headers that all routes share.
func (q *request) prepare() error {
	if q.endpoint.public {
		return nil
	}
	q.caller = caller.From(q.ctx)
	if err := q.refuseNameHeader(); err != nil {
		return err
	}
	callID, err := q.singleHeader(headerCallID)
	if err != nil {
		return err
	}
	if callID != "" {
		q.ctx = client.WithCallID(q.ctx, callID)
		q.r = q.r.WithContext(q.ctx)
	}
	item, err := q.singleHeader(headerItem)
	if err != nil {
		return err
	}
	if item != "" {
		q.ctx = client.UnderItem(q.ctx, item)
		q.r = q.r.WithContext(q.ctx)
	}
	job, err := q.singleHeader(headerJob)
	if err = errors.Join(err, checkText(headerJob, job)); err != nil {
		return err
	}
	if job != "" {
		q.ctx = client.InJob(q.ctx, job)
		q.r = q.r.WithContext(q.ctx)
	}
	if q.endpoint.posts {
		q.adoptTrace()
	}
	if name := q.pathValue("board"); name != "" {
		incarnation, err := q.singleHeader(headerIncarnation)
		if err = errors.Join(err, checkText("board", name)); err != nil {
			return err
		}
		q.board = q.caller.Client.BoardOf(name, incarnation)
	}
	if q.endpoint.method == http.MethodGet {
		q.ctx = inprocess.WithReadTime(q.ctx, &q.readTime)
	} else {
		var key string
		if key, err = q.singleHeader(headerIdempotencyKey); key != "" {
			q.useIdempotencyKey(caller.IdempotencyKey(key))
		}
	}
	return err
}

func (q *request) useIdempotencyKey(key string) {
	q.idempotencyKey = key
	q.ctx, q.replay = caller.TrackReplay(q.ctx, key)
	q.ctx = client.WithIdempotencyKey(q.ctx, key)
}

// singleHeader returns the value of a header, or "" if it is absent. It refuses an empty or repeated header.
// Only If-Match and If-None-Match may be repeated, because they hold lists.
func (q *request) singleHeader(name string) (string, error) {
	switch values := q.r.Header.Values(name); {
	case len(values) == 0:
		return "", nil
	case len(values) > 1 && (name == "If-Match" || name == "If-None-Match"): // a list may stand on several lines
		list := strings.Join(values, ", ")
		return list, checkText(name, list)
	case len(values) > 1 || values[0] == "":
		return "", badRequest(name, "send it once and with a value, or leave it out", "the header %s is empty or repeated", name)
	default:
		return values[0], checkText(name, values[0])
	}
}

// setHeaders says which state of the board the answer shows, whether it is a replay, and what it has cost the node.
func (q *request) setHeaders() {
	if ms := q.readTime.Total().Milliseconds(); ms > 0 {
		q.w.Header().Set(headerServerTiming, "read;dur="+strconv.FormatInt(ms, 10))
	}
	if q.replay.Happened() {
		q.w.Header().Set(headerReplayed, "true")
	}
	if q.replay.ForgetLane() {
		q.w.Header().Set(headerForgetLane, "true")
	}
	if q.board != nil && q.board.Rev() > 0 {
		q.shown = stamp{q.board.Incarnation(), q.board.Rev()}
	}
	if q.shown.incarnation != "" {
		q.w.Header().Set(headerRev, strconv.FormatUint(q.shown.number, 10))
		q.w.Header().Set(headerIncarnation, q.shown.incarnation)
	}
}

// send writes a success.
func (q *request) send(contentType string, body []byte) {
	q.setHeaders()
	q.w.Header().Set("Content-Type", contentType)
	q.w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	if q.status != 0 {
		q.w.WriteHeader(q.status)
	}
	_, _ = q.w.Write(body) // a caller that has left cannot be told
}

// A statusError is a refusal whose HTTP status is not the usual one of its code.
type statusError struct {
	error
	status int
}

func (e statusError) Unwrap() error { return e.error }

func (q *request) sendProblem(err error) {
	res := partway.Correct(q.ctx, resultOf(err))
	q.setHeaders()
	if res.GetReplayed() {
		q.w.Header().Set(headerReplayed, "true")
	}
	if q.endpoint.handler.input.streams() && q.r.ContentLength != 0 && q.r.ProtoMajor == 1 {
		q.w.Header().Set("Connection", "close") // otherwise net/http would wait for the rest of the upload before it answers
	}
	status := problem.Status(res)
	if e, ok := errors.AsType[statusError](err); ok {
		status = e.status
	}
	call, more := q.call(), furtherMembers(err)
	if namespace := q.explainUndeclared(&call, res); namespace != nil {
		more.Add("add_namespace", namespace)
	}
	isMalformed := res.GetCode() == boardpb.Code_CODE_BAD_REQUEST || res.GetCode() == boardpb.Code_CODE_BAD_ENCODING
	if isMalformed && isForm(q.r) && !IsUpload(q.r) {
		res.Hint = "no route takes a form; " + meant.UploadSteps
	}
	problem.WriteWith(q.w, call, status, res, more)
}

// call describes the request to the rules that choose a next step.
func (q *request) call() (call nextstep.Call) {
	if q.caller != nil {
		call.Caller = cmp.Or(q.caller.Actor.GetActingFor(), q.caller.Actor.GetPrincipal())
	}
	return call
}

func resultOf(err error) *boardpb.Result {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Result
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrClosed) {
		return &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_UNKNOWN,
			Message: "the node ended the request before it had an answer", Hint: "repeat it on another node"}
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_INTERNAL, Message: err.Error(), Hint: "please report this as a bug"}
}

// badRequest refuses one field of a request.
func badRequest(field, hint, format string, args ...any) error {
	return refuse(&boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: fmt.Sprintf(format, args...), Hint: hint})
}

// refuse turns a Result into an error for a handler to return. A Result with an outcome instead of a code gets the status 409.
func refuse(res *boardpb.Result) error { return &client.Error{Result: res} }

// written answers a write. Only the outcome ok is a 200, so that `curl -f` fails on a conflict.
func written(res *boardpb.Result, err error) (jsonform.Object, error) {
	if err != nil {
		return nil, err
	}
	if res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
		return nil, refuse(res)
	}
	return jsonform.Result(res), nil
}

// setMark says in a header that a value was invalidated, or rests on one that was. An answer of raw
// bytes has no other place for that.
func (q *request) setMark(m *boardpb.Mark) {
	if m != nil {
		q.w.Header().Set(headerMark, marktext.Sentence(m))
	}
}
