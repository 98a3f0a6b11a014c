package toolset_test

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

// After a purge, a new key no longer begins at version 1.
func TestAKeyWithOneVersionIsInvalidatedByItsNameAfterAPurge(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.post("claims/a", "1")
		ann.call("ok", ``, `bb_finish {"lease":%q,"action":"complete"}`, ann.call("ok", aLease, `bb_claim {"key":"claims/a"}`))
		purge := &boardpb.Purge{Pattern: "claims/*", State: boardpb.LeaseState_LEASE_STATE_DONE}
		must(ann.dial("lead").Board("default").Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Purge{Purge: purge}}))
		ann.call("ok", `findings/a@3`, `bb_append {"key":"findings/a","content":"port 1","summary":"the port"}`)
		ann.call("ok", `^invalidated findings/a@3`, `bb_steer {"action":"invalidate","keys":["findings/a"],"note":"wrong"}`)
	})
}
