package attempts

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// RestartWaitForKeeper is for a parked item that is retried. Its wait for the host that has kept its output begins
// now, however long it was parked. After a new note or input that output is of no use, so there is no wait.
func RestartWaitForKeeper(x *state.Txn, l *boardpb.Lease, note string) {
	if !x.AtLevel(state.Level6) || len(l.Previous) == 0 {
		return
	}
	last := l.Previous[0]
	log := x.AttemptLog(l.Key, last.Generation)
	if log.GetKeepsOutputTMs() == 0 {
		return
	}
	log = proto.CloneOf(log)
	log.KeepsOutputTMs = x.T()
	if hasNewNote := note != "" && note != l.Retried.GetNote(); hasNewNote || last.InputRef != "" {
		log.KeepsOutputTMs = 0
	}
	x.PutAttemptLog(log)
}
