package subkey

import (
	"crypto/sha256"
	"fmt"
)

// Branch derives the idempotency key for a named part of a request. A part may take any number of
// commands, each with the Next of the key before, so two parts need separate chains of keys. An
// empty key stays empty.
func Branch(key, part string) string {
	if key == "" {
		return ""
	}
	if m := laneKey.FindStringSubmatch(key); m != nil {
		return fmt.Sprintf("lane:%.12x:%s", sha256.Sum256([]byte(m[1]+"\x00"+part)), m[2])
	}
	return fmt.Sprintf("part:%.16x", sha256.Sum256([]byte(key+"\x00"+part)))
}
