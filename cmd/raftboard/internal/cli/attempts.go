package cli

import (
	"fmt"

	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// ProcessColumns are the heads of ProcessCells.
func ProcessColumns() []render.Column { return render.Cols("HOST", "PID", "+SLOT", "QUIET") }

// ProcessCells returns the table cells that say where a job's process runs, and how long ago the job last printed, if ever. The slot is
// the job's number among those that its worker runs at once. Either argument may be nil.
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
