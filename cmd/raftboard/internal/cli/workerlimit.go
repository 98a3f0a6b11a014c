package cli

import (
	"cmp"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/workerlimit"
)

// ReleaseParksVariable is "false" in a job of work if only failures count against the worker's limit on attempts.
// Releasing the item must then not park it.
const ReleaseParksVariable = "RAFTBOARD_RELEASE_PARKS"

// ignoreWorkerLimit keeps the limit of the worker that started this process from parking an item that cmd releases.
func (rem *Remote) ignoreWorkerLimit(cmd *boardpb.Command) {
	if Getenv(ReleaseParksVariable) != "false" || rem.g.Loop != Getenv("RAFTBOARD_LOOP") {
		return
	}
	for _, op := range workerlimit.Counted(cmd) {
		if op.Key == cmp.Or(Getenv("RAFTBOARD_KEY"), op.Key) { // a batch has no single key
			op.IgnoreClaimLimit = true
		}
	}
}
