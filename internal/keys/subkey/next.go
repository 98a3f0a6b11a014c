package subkey

import (
	"crypto/sha256"
	"fmt"

	"raftboard/internal/system/lazyregexp"
)

// laneKey is a constant: the syntax of a numbered idempotency key.
var laneKey = lazyregexp.New(`^(lane:[0-9a-f]{24}):([0-9a-f]{12})$`)

// Next derives the key for a request's next command, so that a retry walks through the same
// answers. A lane leads to another lane, and so still takes constant room on the board. No key
// leads to no key.
func Next(key string) string {
	if key == "" {
		return ""
	}
	if m := laneKey.FindStringSubmatch(key); m != nil {
		return fmt.Sprintf("lane:%.12x:%s", sha256.Sum256([]byte(m[1])), m[2])
	}
	return fmt.Sprintf("next:%.16x", sha256.Sum256([]byte(key)))
}
