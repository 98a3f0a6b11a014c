package cli

import (
	"cmp"

	"raftboard/client/worker/workerlimit"
	boardpb "raftboard/fsm/pb"
)

// ReleaseParksVariable names a variable that "raftboard work" sets for its jobs. It is "false" if only failures count against the
// worker's limit on attempts. A job that releases its item must then not cause it to be parked.
const ReleaseParksVariable = "RAFTBOARD_RELEASE_PARKS"

// ignoreWorkerLimit keeps the limit of the worker that started this process from parking an item that cmd releases.
func (rem *Remote) ignoreWorkerLimit(cmd *boardpb.Command) {
	if Getenv(ReleaseParksVariable) != "false" || rem.g.Loop != Getenv("RAFTBOARD_LOOP") {
		return
	}
	for _, op := range workerlimit.Counted(cmd) {
		// A job for a batch of items has no RAFTBOARD_KEY, so then every key matches.
		if op.Key == cmp.Or(Getenv("RAFTBOARD_KEY"), op.Key) {
			op.IgnoreClaimLimit = true
		}
	}
}
