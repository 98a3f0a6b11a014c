package mend

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/internal/login/invite"
	"raftboard/internal/system/lazyregexp"
)

// maxShownBytes keeps a corrected line short enough to read.
const maxShownBytes = 300

const secretName = `(?i)(token|secret|password|passwd|api.?key)`

var (
	separators    = lazyregexp.New(`[:/\\]+`)   // what other stores put between the parts of a key
	punctuation   = lazyregexp.New(`[ @#+,=]+`) // what they allow inside a part, and raftboard does not
	trailingURL   = lazyregexp.New(`https?://.+`)
	versionSuffix = lazyregexp.New(`@\d+$`)
	namedSecret   = lazyregexp.New(secretName + `$`)
	inlineSecret  = lazyregexp.New(secretName + `["']?\s*[=:]|bearer |authorization:|\b(rbt_|sk-|ghp_)|://[^/ ]*@`)
)

// Key converts a key that is written in the style of another store, such as user:1 or /config/port, to a raftboard key. The
// result may still be malformed.
func Key(key string) string {
	version := versionSuffix.FindString(key)
	key = separators.ReplaceAllString(strings.TrimSuffix(key, version), "/")
	return punctuation.ReplaceAllString(strings.Trim(key, "/"), "-") + version
}

// hashURL replaces a URL at the end of a key with its hash. Just leaving out the punctuation could give two URLs the same key.
func hashURL(key string) (hashed string, found bool) {
	url := trailingURL.FindString(key)
	if url == "" || strings.Contains(url, "*") {
		return key, false
	}
	sum := sha256.Sum256([]byte(url))
	return cmp.Or(strings.TrimSuffix(key, url), "urls/") + hex.EncodeToString(sum[:16]), true
}

// HiddenNote goes with a corrected command that has the word VALUE in place of a text that MayShow has ruled out.
const HiddenNote = "replace VALUE with what you gave, which is long or may be secret"

// MayShow tells whether a message may repeat what a user gave under a name, such as a flag or a key. Messages end up in logs.
func MayShow(name, text string) bool {
	readable := len(text) <= maxShownBytes && utf8.ValidString(text) && !strings.ContainsFunc(text, isInvisible)
	if !readable || namedSecret.MatchString(name) {
		return false
	}
	return !inlineSecret.MatchString(text) && invite.Redact(text) == text
}

func isInvisible(r rune) bool { return !unicode.IsPrint(r) }

// IsTypo reports whether typed is name with one mistake: a letter too many, too few or wrong, or
// two letters swapped. The first letters must agree, because "fork" is another word than "work".
func IsTypo(typed, name string) bool {
	same := 0
	for same < min(len(typed), len(name)) && typed[same] == name[same] {
		same++
	}
	if same == 0 || len(typed) < 3 {
		return false
	}
	a, b := typed[same:], name[same:]
	if a == "" || b == "" {
		return len(a)+len(b) == 1
	}
	swapped := len(a) > 1 && a[1:2]+a[:1]+a[2:] == b
	oneLetter := a[1:] == b || a == b[1:] || a[1:] == b[1:]
	return swapped || oneLetter
}
