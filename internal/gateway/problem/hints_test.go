package problem

import (
	"net/http/httptest"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestHintsNameRoutesAndOthersTextStaysAsItIs(t *testing.T) {
	for given, want := range map[string]string{
		"raftboard claims --parked says why":       "GET /claims?state=parked says why",
		"look at the item: raftboard why claims/a": "look at the item: GET /why/claims/a",
		"raftboard board fork old NEWNAME":         "POST /v1/boards/old/fork",
		"run `raftboard node add n1`":              "run `raftboard node add n1`",
	} {
		w := httptest.NewRecorder()
		Write(w, &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Hint: given, Reason: given})
		if body := w.Body.String(); !strings.Contains(body, `"hint":"`+want+`"`) || !strings.Contains(body, `"reason":"`+given+`"`) {
			t.Errorf("%q gave %s", given, body)
		}
	}
}
