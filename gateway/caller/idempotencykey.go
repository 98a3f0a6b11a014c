package caller

import (
	"strings"

	"raftboard/internal/lazyregexp"
)

// quotedString is a constant: a string as RFC 9651 writes it in a header, but not the empty one.
var quotedString = lazyregexp.New(`^"((?:[^"\\]|\\["\\])+)"$`)

// IdempotencyKey returns the key in an Idempotency-Key header. The header's draft standard puts it in
// quotes and most programs do not, so both forms name the same key.
func IdempotencyKey(header string) string {
	if !strings.HasPrefix(header, `"`) {
		return header
	}
	quoted := quotedString.FindStringSubmatch(header)
	if quoted == nil {
		return header
	}
	return strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(quoted[1])
}
