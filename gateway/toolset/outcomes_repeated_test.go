package toolset_test

import (
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAModelIsWarnedOfAResultWhoseJobRepeatedAStep(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		loop := must(bob.Client.Board("").OpenLoop(t.Context(), client.LoopOptions{}))
		for _, c := range []*boardpb.Command{
			{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a"}}},
			{Op: &boardpb.Command_StoreSteps{StoreSteps: &boardpb.StoreSteps{Key: "claims/a", Generation: 1, Repeated: "ask"}}},
			{Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: "claims/a", Generation: 1, Result: []byte("1")}}},
		} {
			must(loop.Do(t.Context(), c))
		}
		ann.call("ok", `the result may be wrong.*ask.*its own name`, `bb_claims {"keys":["claims/a"]}`)
	})
}
