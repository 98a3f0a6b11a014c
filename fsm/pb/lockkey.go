package boardpb

import (
	"path"
	"strconv"
	"strings"
)

// LockPrefix begins the key of every lock on a path. No other key holds a colon.
const LockPrefix = "lock:"

// Human is the name under which agents reach a person.
const Human = "human"

// FieldDeadlock is the Field of a refusal with the code not_ready, if the lock's holder itself waits for the caller, directly
// or through others.
const FieldDeadlock = "deadlock"

// LockKey is the key of the lease that locks a path. Spellings such as a/b, ./a/b and a//b/ give one key.
// It escapes as a URL does, because keys reach logs, events and terminals unquoted.
func LockKey(lockedPath string) string {
	const hex = "0123456789ABCDEF"
	key := []byte(LockPrefix)
	for _, c := range []byte(path.Clean(lockedPath)) {
		if standsForItself(c) {
			key = append(key, c)
		} else {
			key = append(key, '%', hex[c>>4], hex[c&15])
		}
	}
	return string(key)
}

// standsForItself tells whether a byte of a path needs no escaping in a key.
func standsForItself(c byte) bool {
	isLower, isUpper := 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z'
	isDigit := '0' <= c && c <= '9'
	isLetter := isLower || isUpper
	return isLetter || isDigit || strings.IndexByte("._-/", c) >= 0
}

// LockPath is the path that a key locks, if it is the key of a lock.
func LockPath(key string) (lockedPath string, is bool) {
	escaped, is := strings.CutPrefix(key, LockPrefix)
	if !is {
		return "", false
	}
	var text []byte
	for i := 0; i < len(escaped); i++ {
		c := escaped[i]
		if c == '%' {
			n, err := strconv.ParseUint(escaped[i+1:min(i+3, len(escaped))], 16, 8)
			if err != nil {
				return "", false
			}
			c, i = byte(n), i+2
		}
		text = append(text, c)
	}
	return string(text), true
}
