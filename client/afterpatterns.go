package client

import (
	"path"
	"slices"
	"strings"
)

func isPattern(entry string) bool { return strings.Contains(entry, "*") }

// matchKey matches as the board does: "*" is any run inside one segment, and "**" at the end is one or more segments.
func matchKey(pattern, key string) bool {
	if head, deep := strings.CutSuffix(pattern, "**"); deep && (head == "" || strings.HasSuffix(head, "/")) {
		segments := strings.SplitAfterN(key, "/", strings.Count(head, "/")+1)
		pattern, key = head, strings.Join(segments[:len(segments)-1], "")
	}
	matches, _ := path.Match(pattern, key) // the board refuses a pattern with the other special characters
	return matches
}

// afterMatches gives, for each pattern in the after lists, the indexes of the keys that it waits for, in ascending
// order. As on the board, a pattern ignores the items that have the same pattern in their own list.
func afterMatches(keys []string, after [][]string) map[string][]int {
	waiting := map[string][]int{} // ascending too
	for i, entries := range after {
		for _, entry := range entries {
			if isPattern(entry) {
				waiting[entry] = append(waiting[entry], i)
			}
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	// A list may have a last step for each of thousands of groups, so no pattern may try every key.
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
		rarest := slices.MinFunc(strings.Split(pattern, "*"), func(a, b string) int { return len(parts[a]) - len(parts[b]) })
		for _, i := range parts[rarest] {
			if _, same := slices.BinarySearch(ignored, i); !same && matchKey(pattern, keys[i]) {
				matches[pattern] = append(matches[pattern], i)
			}
		}
	}
	return matches
}

// findParts gives each text in parts the indexes of the keys that contain it.
func findParts(keys []string, parts map[string][]int) {
	var lengths []int
	for part := range parts {
		lengths = append(lengths, len(part))
	}
	slices.Sort(lengths)
	lengths = slices.Compact(lengths)
	for i, key := range keys {
		for _, n := range lengths {
			for at := 0; at+n <= len(key); at++ {
				if found, wanted := parts[key[at:at+n]]; wanted && (len(found) == 0 || found[len(found)-1] != i) {
					parts[key[at:at+n]] = append(found, i)
				}
			}
		}
	}
}
