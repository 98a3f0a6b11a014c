package problem

import (
	"net/http/httptest"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

func TestHintsNameRoutesAndOthersTextStaysAsItIs(t *testing.T) {
	const foreign = "raftboard why claims/a"
	for template, want := range map[string]string{
		"{claims-parked} says why":         "GET /claims?state=parked says why",
		"look at the item: {why claims/a}": "look at the item: GET /why/claims/a",
		"{board-fork old}":                 "POST /v1/boards/old/fork",
		"run `{node-add n1}`":              "run `raftboard node add n1`",
	} {
		w := httptest.NewRecorder()
		Write(w, hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Reason: foreign}, hint.New(template)))
		if body := w.Body.String(); !strings.Contains(body, `"hint":"`+want+`"`) || !strings.Contains(body, `"reason":"`+foreign+`"`) {
			t.Errorf("%q gave %s", template, body)
		}
	}
}

func TestOnlyTheDurationOfALeaseIsRenamed(t *testing.T) {
	for want, r := range map[string]*boardpb.Result{
		`"message":"ttl_ms: 0 ms; 1 to 86400000","hint":"leave it out for the default","field":"ttl_ms"`: {Message: "duration_ms: 0 ms; 1 to 86400000"},
		`"message":"the field duration_ms is unknown","hint":"use one of: ttl_ms","field":"duration_ms"`: {Message: "the field duration_ms is unknown", Hint: "use one of: ttl_ms"},
	} {
		r.Code, r.Field = boardpb.Code_CODE_BAD_REQUEST, "duration_ms"
		w := httptest.NewRecorder()
		if Write(w, r); !strings.Contains(w.Body.String(), want) {
			t.Errorf("got %s, want %s", w.Body, want)
		}
	}
}
