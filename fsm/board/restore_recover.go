package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Recover treats a board as a restore does, because its clients may have seen writes that it has lost.
func Recover(s *state.State, name string, entropy uint64) {
	x := s.BeginTxn(name, &boardpb.Command{Actor: SystemActor()})
	x.Reincarnate(incarnationOf(entropy))
	endAll(x)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_BOARD_RESTORE, Surface: boardpb.Surface_SURFACE_BOARD,
		Reason: fmt.Sprintf("recovered from one node at rev %d", x.Head())})
	x.Commit()
}
