package keynames

import (
	"path"
	"strings"
)

// Match matches as the board does: "*" is any run inside one segment, and "**" at the end is one or more segments.
func Match(pattern, key string) bool {
	if head, deep := strings.CutSuffix(pattern, "**"); deep && (head == "" || strings.HasSuffix(head, "/")) {
		// Compare only the segments in front of "**". The last piece of the key is left to "**".
		segments := strings.SplitAfterN(key, "/", strings.Count(head, "/")+1)
		pattern, key = head, strings.Join(segments[:len(segments)-1], "")
	}
	matches, _ := path.Match(pattern, key) // the board refuses a pattern with the other special characters
	return matches
}
