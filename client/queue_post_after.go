package client

import (
	"slices"
	"strings"

	"raftboard/internal/keys/keyset"
)

// An item can come after a pattern, which means after every item that matches it. PostAll must post those first,
// so this file finds the matches within a list.

func isPattern(entry string) bool { return strings.Contains(entry, "*") }

// afterMatches gives, for each pattern in the after lists, the indexes of the keys that it waits for, in ascending
// order. As on the board, a pattern ignores the items that have the same pattern in their own list.
func afterMatches(keys *keyset.Set, after func(int) []string) map[string][]int {
	waiting := map[string][]int{} // ascending too
	for i := range keys.Len() {
		for _, entry := range after(i) {
			if isPattern(entry) {
				waiting[entry] = append(waiting[entry], i)
			}
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	// A list may have a final item for each of thousands of groups, so no pattern may try every key.
	// Each tries only those that share the rarest of its literal parts.
	parts := map[string][]int{}
	for pattern := range waiting {
		for part := range strings.SplitSeq(pattern, "*") {
			parts[part] = nil
		}
	}
	findParts(keys, parts)
	matches := make(map[string][]int, len(waiting))
	for pattern, ignored := range waiting {
		matches[pattern] = nil
		rarest := slices.MinFunc(strings.Split(pattern, "*"), func(a, b string) int { return len(parts[a]) - len(parts[b]) })
		for _, i := range parts[rarest] {
			if _, same := slices.BinarySearch(ignored, i); !same && keyset.Match(pattern, keys.Key(i)) {
				matches[pattern] = append(matches[pattern], i)
			}
		}
	}
	return matches
}

// findParts gives each text in parts the indexes of the keys that contain it.
func findParts(keys *keyset.Set, parts map[string][]int) {
	var lengths []int
	for part := range parts {
		lengths = append(lengths, len(part))
	}
	slices.Sort(lengths)
	lengths = slices.Compact(lengths)
	for i := range keys.Len() {
		key := keys.Key(i)
		for _, n := range lengths {
			for at := 0; at+n <= len(key); at++ {
				if found, wanted := parts[key[at:at+n]]; wanted && (len(found) == 0 || found[len(found)-1] != i) {
					parts[key[at:at+n]] = append(found, i)
				}
			}
		}
	}
}
