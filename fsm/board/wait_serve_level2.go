package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// serveFreeKeys is Serve below feature level 3: it answers the claims that wait for some keys. Unlike Serve, it goes on
// to the next key as soon as one is held. If it reaches the limit on grants, it returns the keys that it has not served.
func serveFreeKeys(x *state.Txn, keys []string) (rest []string) {
	if len(keys) > 1 && !servesKeysUnsorted(x) {
		changed := make([]state.ChangedLease, len(keys))
		for i, key := range keys {
			changed[i] = state.ChangedLease{Key: key, Lease: x.Lease(key)}
		}
		keys = byUrgency(changed)
	}
	var patterns []state.Pattern // those that claims wait for
	patternsStale := true
	many := len(keys) > manyKeys
	grants := 0
	for i, key := range keys {
		if grants == state.GrantsPerCommit {
			return keys[i:]
		}
		if many && !x.AwaitedByName(key) {
			if patternsStale {
				patterns = awaitedPatterns(x)
				patternsStale = false
			}
			// Skip a key that is not in the queue (its position is 0), or that no awaited pattern matches.
			if x.Lease(key).GetQueuePos() == 0 || !slices.ContainsFunc(patterns, func(p state.Pattern) bool { return p.Match(key) }) {
				continue
			}
		}
		x.Waiting(key, func(w *boardpb.Wait) bool {
			l := x.Lease(key)
			if l.GetState() == held {
				return false
			}
			// A claim of a pattern's next item (w.Next) can take the key only if the key is in the queue and matches.
			if w.Next != nil && (l.GetQueuePos() == 0 || !matches(w.Next.Pattern, key)) {
				return true
			}
			if attempt(x, w, key) {
				grants++
				patternsStale = true // the grant has ended a wait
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
	for _, w := range x.WaitsOf("") { // "" stands for all loops
		if w.Next != nil && !seen[w.Next.Pattern] {
			p, _ := state.ParsePattern(w.Next.Pattern)
			patterns = append(patterns, p)
			seen[w.Next.Pattern] = true
		}
	}
	return patterns
}

func matches(pattern, key string) bool {
	p, _ := state.ParsePattern(pattern) // checked when it was claimed
	return p.Match(key)
}
