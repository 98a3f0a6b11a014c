package keynames

import (
	"crypto/sha256"
	"fmt"
)

// BranchSubkey derives the idempotency key for a named part of a request. A part may take any number of commands, and each command's key
// is NextSubkey of the key before. So two parts need separate chains of keys. An empty key stays empty.
func BranchSubkey(key, part string) string {
	if key == "" {
		return ""
	}
	// A numbered key keeps its number, and only its series (its lane) changes. NextSubkey explains why.
	if m := laneKey.FindStringSubmatch(key); m != nil {
		return fmt.Sprintf("lane:%.12x:%s", sha256.Sum256([]byte(m[1]+"\x00"+part)), m[2])
	}
	return fmt.Sprintf("part:%.16x", sha256.Sum256([]byte(key+"\x00"+part)))
}
