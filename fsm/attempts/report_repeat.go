package attempts

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Repeated returns a well-formed report without what would undo a newer one. Output has offsets, and so can stay. The counts
// stay too, but lower no total, because a caller may add a newer report to the repeat of a command.
func Repeated(x *state.Txn, o *boardpb.AttemptReport) *boardpb.AttemptReport {
	o = proto.CloneOf(o)
	if log := x.AttemptLog(o.Key, o.Generation); log != nil {
		o.Progress, o.SharesKey, o.SharesGeneration = nil, log.SharesKey, log.SharesGeneration
	}
	if len(o.Output) == 0 {
		o.QuietMs = 0 // it would pass for a new sign of life
	}
	for _, c := range o.Counts {
		if total, _ := storedTotal(x, o.Key, o.Generation, c.Name); !c.Rising {
			c.Value = max(c.Value, total)
		}
	}
	return o
}
