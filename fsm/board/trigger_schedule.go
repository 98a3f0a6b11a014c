package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation schedule_due.
var scheduleDueOp = newOp(operation[*boardpb.ScheduleDue]{level: state.Level6, role: operators})
