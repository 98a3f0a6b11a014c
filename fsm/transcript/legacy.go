package transcript

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// leveled is a Txn or a Board.
type leveled interface{ AtLevel(level uint32) bool }

// Rules that ended with level 4.

// itemsHaveNoMessages tells whether messages neither come from items nor go to them, so that a job reads the inbox of its name.
func itemsHaveNoMessages(in leveled) bool { return !in.AtLevel(state.Level4) }

// Rules that ended with level 2.

// readsOnlyTraces tells whether the board finds only traces in a message, and neither its citations nor the markers that have no effect.
func readsOnlyTraces(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// retractsAllCited tells whether a !supersede retracts every message that it cites, and not only the first.
func retractsAllCited(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// digestsDropEvidenceSilently tells whether a digest does not say how much evidence it leaves out.
func digestsDropEvidenceSilently(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// invalidatedMessagesStand tells whether what a message says to a deliberation counts although it was invalidated.
func invalidatedMessagesStand(b *state.Board) bool { return !b.AtLevel(state.Level2) }

// fullPagesOmitDigests tells whether a page whose window is full lacks the digests of the messages before it.
func fullPagesOmitDigests(b *state.Board) bool { return !b.AtLevel(state.Level2) }
