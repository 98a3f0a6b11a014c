package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Recover prepares a board for a cluster that is founded again on one surviving node. That node may lack writes that
// clients have seen. So, as after a restore, the board gets a new incarnation, and all its loops and leases end.
func Recover(s *state.State, name string, entropy uint64) {
	x := s.BeginTxn(name, &boardpb.Command{Actor: SystemActor()})
	x.Reincarnate(incarnationOf(entropy))
	endAll(x)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_BOARD_RESTORE, Surface: boardpb.Surface_SURFACE_BOARD,
		Reason: fmt.Sprintf("recovered from one node at rev %d", x.Head())})
	x.Commit()
}
