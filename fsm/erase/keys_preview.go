package erase

import "raftboard/fsm/state"

// A Match is a key or a version that the erasure of some patterns removes.
type Match struct {
	Ref       state.Ref // of a key; its Number is 0 if the whole key goes, with its item
	IsResult  bool      // no pattern matches it, but it was written for an item that one matches
	IsRunning bool      // somebody holds it
	Bytes     uint64    // as in the tally of the erasure
}

// Matches calls each once for all that the erasure of the patterns removes, until each returns false. Patterns may overlap. The
// erasure is refused if the caller's credential does not cover the key of each result.
func Matches(b *state.Board, patterns []state.Pattern, each func(Match) bool) {}

// HasMatch tells whether the erasure of a pattern finds anything, not counting events.
func HasMatch(b *state.Board, p state.Pattern) bool { return false }
