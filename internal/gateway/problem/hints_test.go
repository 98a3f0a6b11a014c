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
