package fsm

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// Rules that ended with level 5.

// batchesSkipFinalRetention tells whether a work batch has no commit for retention after each part of its steps.
func batchesSkipFinalRetention(s *state.State) bool { return !s.AtLevel(state.Level5) }

// Rules that ended with level 4.

// entriesAreUnbounded tells whether a log entry does all the work that its commands cause, however much that is.
func entriesAreUnbounded(s *state.State) bool { return !s.AtLevel(state.Level4) }

// txnsAreUnboundedAnyway tells whether a txn that reads statuses runs like any other, because no budget puts off the effects of its operations.
func txnsAreUnboundedAnyway(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// Rules that ended with level 2.

// refusesUnknownLevels tells whether a node refuses a rise to a level that it does not know, instead of stopping.
func refusesUnknownLevels(s *state.State) bool { return !s.AtLevel(state.Level2) }

// heldAnswersOmitGrace tells whether the answer that a key is held does not say how long a new leader's grace period keeps it so.
func heldAnswersOmitGrace(s *state.State) bool { return !s.AtLevel(state.Level2) }

// claimsFreeItemsOnce tells whether a claim by pattern gets nothing if waiting claims take the items whose expiry it has brought about.
func claimsFreeItemsOnce(s *state.State) bool { return !s.AtLevel(state.Level2) }

// snapshotsHaveNoPages tells whether a snapshot holds only single records, because some node may know no pages.
func snapshotsHaveNoPages(v *state.View) bool { return v.Cluster().Level < state.Level2 }
