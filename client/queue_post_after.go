package client

import (
	"slices"
	"strings"

	"raftboard/client/keynames"
)

// An item can come after a pattern, which means after every item that matches it. PostAll must post those first,
// so this file finds the matches within a list.

func isPattern(entry string) bool { return strings.Contains(entry, "*") }

// afterMatches gives, for each pattern in the after lists, the indexes of the keys that it waits for, in ascending
// order. As on the board, a pattern ignores the items that have the same pattern in their own list.
func afterMatches(keys *keynames.Set, after func(int) []string) map[string][]int {
	// waiting has, for each pattern, the indexes of the items that come after it, in ascending order.
	waiting := map[string][]int{}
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
	// A list may have thousands of patterns, such as one for the final item of each group, so comparing every pattern with every key
	// would be too slow. A pattern is compared only with the keys that contain the rarest of its literal parts.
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
			if _, same := slices.BinarySearch(ignored, i); !same && keynames.Match(pattern, keys.Key(i)) {
				matches[pattern] = append(matches[pattern], i)
			}
		}
	}
	return matches
}

// findParts gives each text in parts the indexes of the keys that contain it.
func findParts(keys *keynames.Set, parts map[string][]int) {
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
				// Add the key's index once, even if the key contains the part several times.
				if found, wanted := parts[key[at:at+n]]; wanted && (len(found) == 0 || found[len(found)-1] != i) {
					parts[key[at:at+n]] = append(found, i)
				}
			}
		}
	}
}
