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
// erasure is refused unless board.AdmitResult admits the key of each result.
func Matches(b *state.Board, patterns []state.Pattern, each func(Match) bool) {
	whole := func(key string, isResult bool) bool {
		return each(Match{Ref: state.Ref{Kind: state.RefKey, Key: key}, IsResult: isResult, IsRunning: locksHeld(b.Lease(key)) > 0, Bytes: b.ErasableKeyBytes(key)})
	}
	visits := map[state.KeyIndex]func(key string) bool{
		state.IndexOfLeases:   func(key string) bool { return whole(key, false) },
		state.IndexOfVersions: func(key string) bool { return b.Lease(key) != nil || whole(key, false) },
		state.IndexOfWork: func(item string) (goesOn bool) {
			goesOn = true
			eachResultKey(b, item, func(key string) bool {
				switch {
				case matchesAny(patterns, key):
				case b.IsOnlyWorkFor(item, key):
					goesOn = whole(key, true)
				default:
					goesOn = matchVersions(b, item, key, each)
				}
				return goesOn
			})
			return goesOn
		},
	}
	for index := range state.IndexOfWaits {
		for i, p := range patterns {
			if !eachKey(b, index, p, func(key string) bool { return matchesAny(patterns[:i], key) || visits[index](key) }) {
				return
			}
		}
	}
}

// matchVersions calls each for those versions of a key that were written for an item, and tells whether it got through them.
func matchVersions(b *state.Board, item, key string, each func(Match) bool) (goesOn bool) {
	goesOn = true
	b.WorkFor(item, key, func(found string, version uint64) bool {
		if found == key {
			goesOn = each(Match{Ref: state.Ref{Kind: state.RefKey, Key: key, Number: version}, IsResult: true, Bytes: b.ErasableBytes(key, version)})
		}
		return found == key && goesOn
	})
	return goesOn
}

// HasMatch tells whether the erasure of a pattern finds anything, not counting events.
func HasMatch(b *state.Board, p state.Pattern) (found bool) {
	for index := range state.IndexOfCauses {
		if !eachKey(b, index, p, func(key string) bool { return index == state.IndexOfWaits && !b.IsQuotedByWaits(key) }) {
			return true
		}
	}
	eachCopiedResult(b, p, func(string) { found = true })
	return found || !eachKey(b, state.IndexOfRules, p, func(string) bool { return false })
}

// eachKey visits the keys of an index that match, and tells whether it got through them.
func eachKey(b *state.Board, index state.KeyIndex, p state.Pattern, each func(key string) bool) bool {
	for from, more := "", true; more; more = from != "" {
		var key string
		if key, from = b.Seek(index, p, from); key != "" && !each(key) {
			return false
		}
	}
	return true
}
