package cli

import (
	"fmt"

	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// ProcessColumns are the heads of ProcessCells.
func ProcessColumns() []render.Column { return render.Cols("HOST", "PID", "+SLOT", "QUIET") }

// ProcessCells say where a process runs, and for how long its attempt has not printed. Either argument may be nil.
func ProcessCells(p *boardpb.Process, running *wirepb.AttemptRow) []render.Cell {
	var pid, slot, quiet string
	if p.GetPid() > 0 {
		pid = fmt.Sprint(p.Pid)
	}
	if p != nil && p.Slot != nil {
		slot = fmt.Sprint(*p.Slot)
	}
	if running != nil && running.QuietMs != nil {
		quiet = render.Duration(*running.QuietMs)
	}
	return []render.Cell{{Text: p.GetHost()}, {Text: pid}, {Text: slot}, {Text: quiet}}
}
