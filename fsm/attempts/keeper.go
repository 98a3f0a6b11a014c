package attempts

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// RestartWaitForKeeper is called when a parked or cancelled item is retried. If a host has kept the output of the item's last
// job, the item waits for a worker on that host, so that the job need not run again. That wait begins now, however long ago the
// job ended. After a new note or input the kept output is of no use, so there is no wait.
func RestartWaitForKeeper(x *state.Txn, l *boardpb.Lease, note string) {
	if retryLeavesKeeperWait(x) || len(l.Previous) == 0 {
		return
	}
	last := l.Previous[0]
	log := x.AttemptLog(l.Key, last.Generation)
	if log.GetKeepsOutputTMs() == 0 {
		return
	}
	log = proto.CloneOf(log)
	log.KeepsOutputTMs = x.T()
	// last.InputRef is set only if an edit has replaced the input since that attempt.
	if hasNewNote := note != "" && note != l.Retried.GetNote(); hasNewNote || last.InputRef != "" {
		log.KeepsOutputTMs = 0
	}
	x.PutAttemptLog(log)
}
