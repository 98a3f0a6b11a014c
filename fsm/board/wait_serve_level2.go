package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// serveFreeKeys is Serve below feature level 3: it answers the claims that wait for some keys. Unlike Serve, it goes on
// to the next key as soon as one is held.
func serveFreeKeys(x *state.Txn, keys []string) (rest []string) {
	if len(keys) > 1 && x.AtLevel(state.Level2) {
		changed := make([]state.ChangedLease, len(keys))
		for i, key := range keys {
			changed[i] = state.ChangedLease{Key: key, Lease: x.Lease(key)}
		}
		keys = byUrgency(changed)
	}
	var patterns []state.Pattern
	// patternsOf is the value that grants had when patterns was computed. A grant ends a wait, so patterns is then computed
	// again.
	many, patternsOf := len(keys) > manyKeys, -1
	grants := 0
	for i, key := range keys {
		if grants == state.GrantsPerCommit {
			return keys[i:]
		}
		if many && !x.AwaitedByName(key) {
			if patternsOf != grants {
				patterns, patternsOf = awaitedPatterns(x), grants
			}
			if x.Lease(key).GetQueuePos() == 0 || !slices.ContainsFunc(patterns, func(p state.Pattern) bool { return p.Match(key) }) {
				continue
			}
		}
		x.Waiting(key, func(w *boardpb.Wait) bool {
			l := x.Lease(key)
			if l.GetState() == held {
				return false
			}
			if w.Next != nil && (l.GetQueuePos() == 0 || !matches(w.Next.Pattern, key)) {
				return true
			}
			if attempt(x, w, key) {
				grants++
			}
			return true
		})
	}
	return nil
}

// Above manyKeys keys, serveFreeKeys first compares each key with the distinct patterns of the waits. That changes no
// answer. It keeps the cost of a large post from growing with its items times the idle workers.
const manyKeys = 16

func awaitedPatterns(x *state.Txn) (patterns []state.Pattern) {
	seen := map[string]bool{}
	for _, w := range x.WaitsOf("") {
		if w.Next != nil && !seen[w.Next.Pattern] {
			p, _ := state.ParsePattern(w.Next.Pattern)
			patterns, seen[w.Next.Pattern] = append(patterns, p), true
		}
	}
	return patterns
}

func matches(pattern, key string) bool {
	p, _ := state.ParsePattern(pattern) // checked when it was claimed
	return p.Match(key)
}
