package problem

import (
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errcode"
	"raftboard/internal/nextstep"
)

// Write answers with a refusal, or with an outcome other than ok.
func Write(w http.ResponseWriter, r *boardpb.Result) { WriteStatus(w, Status(r), r) }

// WriteStatus is Write with a status that the result alone does not tell.
func WriteStatus(w http.ResponseWriter, status int, r *boardpb.Result) {
	writeFor(w, nextstep.Call{}, status, r)
}

// writeFor is like WriteStatus, and fits the member next_step, which tells the caller what to do, to the refused call.
func writeFor(w http.ResponseWriter, call nextstep.Call, status int, r *boardpb.Result) {
	WriteWith(w, call, status, r, nil)
}

// WriteWith is writeFor with further members at the end.
func WriteWith(w http.ResponseWriter, call nextstep.Call, status int, r *boardpb.Result, more jsonform.Object) {
	if ms := r.GetRetryAfterMs(); ms > 0 {
		w.Header().Set("Retry-After", strconv.FormatInt((ms+999)/1000, 10))
	}
	WriteMembers(w, status, append(members(call, r), more...))
}

// WriteMembers answers with a problem that does not come from a Result.
func WriteMembers(w http.ResponseWriter, status int, members jsonform.Object) {
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store") // caches may otherwise keep a 404 or 410
	if status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Bearer realm="raftboard"`)
	}
	w.WriteHeader(status)
	_, _ = w.Write(append(jsonform.AppendJSON(nil, titled(status, members), false), '\n')) // fails if the caller has left
}

// Object returns the body of a problem, for a stream whose status is sent already.
func Object(status int, r *boardpb.Result) jsonform.Object {
	return titled(status, members(nextstep.Call{}, r))
}

// Part describes a refusal that is one part of an accepted request.
func Part(r *boardpb.Result) jsonform.Object {
	r, _ = reworded(nextstep.Call{}, r)
	return jsonform.Result(r)
}

// Item describes what became of one item of a batch. If that is not ok, it has the status and the next step that the
// item would have got alone.
func Item(call nextstep.Call, r *boardpb.Result) jsonform.Object {
	if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		return jsonform.Result(r)
	}
	r, step := reworded(call, r)
	return append(jsonform.Result(r), jsonform.Obj("status", Status(r), "next_step", step)...)
}

func titled(status int, members jsonform.Object) jsonform.Object {
	return append(jsonform.Obj("title", http.StatusText(status), "status", status), members...)
}

// reworded is a refusal in the words of HTTP, and the name of its next step.
func reworded(call nextstep.Call, r *boardpb.Result) (*boardpb.Result, string) {
	r = proto.CloneOf(r)
	step := nextstep.Of(call, r)
	// When the board refuses the value of duration_ms, it gives no hint. When the gateway refuses duration_ms as
	// an unknown name, it gives one. So the missing hint tells the two apart.
	outOfRange := r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == "duration_ms" && r.Hint == ""
	r.Hint = step.HTTP()
	if outOfRange { // HTTP requests call this field ttl_ms
		r.Field, r.Message, r.Hint = "ttl_ms", strings.Replace(r.Message, r.Field, "ttl_ms", 1), "leave it out for the default"
	}
	return r, step.Name
}

func members(call nextstep.Call, r *boardpb.Result) (o jsonform.Object) {
	r, step := reworded(call, r)
	o.AddSet("detail", r.GetMessage())
	o.Add("next_step", step)
	return append(o, jsonform.Result(r)...)
}

// Status is the HTTP status of a refusal. 429 and 503 mean that the same request may succeed later.
func Status(r *boardpb.Result) int { return errcode.Of(r).HTTP }
