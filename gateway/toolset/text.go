package toolset

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// One answer shows this much content, as bb_read does, or this many rows.
const (
	pageBytes = 16 << 10
	pageRows  = 50
)

// lines collects the lines of an answer.
type lines []string

func (l *lines) add(format string, args ...any) { *l = append(*l, fmt.Sprintf(format, args...)) }

func (l lines) String() string { return strings.Join(l, "\n") }

// repeated formats an argument that the next call needs again, and adds ", ". It returns "" for the zero value, which means that
// the argument was left out.
func repeated[T comparable](format string, value T) string {
	var zero T
	if value == zero {
		return ""
	}
	return fmt.Sprintf(format, value) + ", "
}

// indent keeps the lines of an agent's text from passing for the lines around them.
func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }

// runeStart returns the last offset up to at where text can be cut.
func runeStart(text string, at int) int {
	for at = min(at, len(text)); at > 0 && at < len(text) && !utf8.RuneStart(text[at]); {
		at--
	}
	return at
}

// textOf shows a JSON string as its text, and any other value as it is stored.
func textOf(value []byte) string {
	var text *string
	if json.Unmarshal(value, &text) == nil && text != nil {
		return *text
	}
	return string(value)
}

func jsonString(text string) []byte {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // a string always encodes
	return bytes.TrimSpace(out.Bytes())
}

func span(ms int64) string { return (time.Duration(ms) * time.Millisecond).Round(time.Second).String() }

func word(value fmt.Stringer, prefix string) string {
	return strings.ToLower(strings.TrimPrefix(value.String(), prefix))
}

func nonce() string { return rand.Text()[:16] }
