package toolset_test

import (
	"errors"
	"testing"

	"raftboard/client"
)

func TestToolsShowAWaitingJobAndWhatItsCancelLeaves(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.post("claims/a", `"x"`)
		ann.post("claims/b", `"x"`)
		loop := must(ann.Client.Board("").OpenLoop(t.Context(), client.LoopOptions{Manual: true}))
		held, _, err := loop.Claim(t.Context(), "claims/a", client.ClaimOptions{})
		if err == nil {
			_, err = held.WaitFor(t.Context(), "parts", []string{"claims/b"}, client.WaitOptions{})
		}
		if !errors.Is(err, client.ErrSuspended) {
			t.Fatal(err)
		}
		ann.call("ok", `claims/a blocked.*, its job waits at "parts"`, `bb_claims {"status":"blocked"}`)
		ann.call("ok", `claims/a blocked by claims/b\n`, `bb_claims {"keys":["claims/a"]}`)
		ann.call("not_ready", `wait`, `bb_claim {"key":"claims/a"}`)
		ann.call("ok", `left 1 unfinished item .*: claims/b\.`, `bb_steer {"action":"cancel","keys":["claims/a"]}`)
	})
}
