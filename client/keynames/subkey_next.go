package keynames

import (
	"crypto/sha256"
	"fmt"

	"raftboard/internal/lazyregexp"
)

// laneKey is a constant: the syntax of a numbered idempotency key.
var laneKey = lazyregexp.New(`^(lane:[0-9a-f]{24}):([0-9a-f]{12})$`)

// NextSubkey derives the idempotency key for a request's next command, so that a retry gets the same
// answers in the same order. An empty key stays empty.
//
// A lane is a series of numbered keys. The board remembers only the newest key of each lane, so a lane takes constant room. For a
// key of a lane, NextSubkey returns the same number in another lane, so derived keys take constant room too.
func NextSubkey(key string) string {
	if key == "" {
		return ""
	}
	if m := laneKey.FindStringSubmatch(key); m != nil {
		return fmt.Sprintf("lane:%.12x:%s", sha256.Sum256([]byte(m[1])), m[2])
	}
	return fmt.Sprintf("next:%.16x", sha256.Sum256([]byte(key)))
}
