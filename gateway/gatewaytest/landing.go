package gatewaytest

import (
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// Review takes a step of a review and stores a note, as work --git does.
func Review(t *testing.T, held *client.Lease, step boardpb.ReviewStep, note string) {
	t.Helper()
	op := &boardpb.Review{Key: held.Key(), Generation: held.Generation(), Step: step, Note: []byte(note)}
	if res, err := held.Loop().Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Review{Review: op}}); res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
		t.Fatal(res, err)
	}
}
