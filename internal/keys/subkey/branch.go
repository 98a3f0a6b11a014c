package subkey

import (
	"crypto/sha256"
	"fmt"
)

// Branch derives the key for a named part of a request. It is for parts that take any number of commands themselves,
// and so would meet on one chain of Next. No key leads to no key.
func Branch(key, part string) string {
	if key == "" {
		return ""
	}
	if m := laneKey.FindStringSubmatch(key); m != nil {
		return fmt.Sprintf("lane:%.12x:%s", sha256.Sum256([]byte(m[1]+"\x00"+part)), m[2])
	}
	return fmt.Sprintf("part:%.16x", sha256.Sum256([]byte(key+"\x00"+part)))
}
