package nextstep

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

// A request of several steps can lose the majority after its first write.
func TestALostMajorityDoesNotHideAnUnknownOutcome(t *testing.T) {
	for proposed, want := range map[boardpb.Proposed]string{boardpb.Proposed_PROPOSED_NO: "retry", boardpb.Proposed_PROPOSED_UNKNOWN: "check_outcome"} {
		r := &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Field: boardpb.FieldMajority, Got: 1, Limit: 2, Proposed: proposed}
		if got := Of(Call{}, r).Name; got != want {
			t.Errorf("with %v the next step is %s, not %s", proposed, got, want)
		}
	}
}
