package query

import (
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestTheNotesOfALastStepCountEveryInvalidatedResult(t *testing.T) {
	r := newFilesRig(t)
	const items = filesPageItems + 10
	for i := range items {
		r.write(`enqueue {items {key: "claims/a%04d" value: "1"}}`, i)
		r.write(`claim {key: "claims/a%04d"}`, i)
		r.write(`complete {key: "claims/a%04d" generation: 1 result: "2" results_key: "results/w1/%[1]d"}`, i)
		if i > 0 {
			r.write(`invalidate {ref: "results/w1/%d@1" reason: "secret"}`, i)
		}
	}
	r.write(`enqueue {items {key: "claims/last" value: "1" needs: "claims/a4105" after: "claims/a*"}}`)
	if grant := r.write(`claim {key: "claims/last"}`); grant.NeedsMarks {
		t.Error("the state machine answers differently at level 4")
	}
	scoped := &boardpb.Actor{Principal: "w2", Credential: "itemsxxx"}
	notes := r.read(scoped, `get {key: "claims/last"}`).GetGet().GetInputNotes()
	if len(notes.GetMarks())+int(notes.GetMoreMarks()) != items-1 || strings.Contains(notes.String(), "secret") {
		t.Errorf("got %v", notes)
	}
}
