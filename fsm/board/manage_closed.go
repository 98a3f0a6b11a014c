package board

import "raftboard/fsm/state"

// LeaveClosedUnchanged discards what a command on a closed board has staged: its counters and its remembered answer. The
// board's digest (its checksum) then stays equal to that of the file which was saved when the board closed.
//
// There are two exceptions, because a loop (a session) may still be open. A command that closes a loop keeps its changes,
// and so does one that only views files from within a loop.
func LeaveClosedUnchanged(x *state.Txn) {
	if x.ClosedRev() == 0 || closedBoardsKeepCounting(x) {
		return
	}
	c := x.Command()
	keepsChanges := closes(c) || looks(c) && c.Loop != ""
	if !keepsChanges {
		x.Discard()
	}
}
