package board

import "raftboard/fsm/state"

// LeaveClosedUnchanged discards what a command on a closed board has staged: its counters and its remembered answer. The
// board then keeps the digest of the file that was saved when it closed. The exception is a loop (a session) that is
// still open, which must be able to view files and to close.
func LeaveClosedUnchanged(x *state.Txn) {
	if x.ClosedRev() == 0 || !x.AtLevel(state.Level2) {
		return
	}
	if c := x.Command(); !closes(c) && (!looks(c) || c.Loop == "") {
		x.Discard()
	}
}
