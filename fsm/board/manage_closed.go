package board

import "raftboard/fsm/state"

// LeaveClosedUnchanged drops the counters and the remembered answer of a command on a closed board, so that
// the board keeps the digest of the file that was saved when it closed. A loop that is still open must be able
// to view files and to close.
func LeaveClosedUnchanged(x *state.Txn) {
	if x.ClosedRev() == 0 || !x.AtLevel(state.Level2) {
		return
	}
	if c := x.Command(); !closes(c) && (!looks(c) || c.Loop == "") {
		x.Discard()
	}
}
