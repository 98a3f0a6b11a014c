package attemptinfo

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/internal/lazyregexp"
)

// constant: a whole escape sequence, and the start of one at the end of a text.
var (
	escape     = lazyregexp.New(`\x1b(?:\[[0-?]*[ -/]*[@-~]|[\]PX^_][^\a\x1b\n]*(?:\a|\x1b\\)|[ -/]*[0-~])`)
	openEscape = lazyregexp.New(`\x1b(?:\[[0-?]*[ -/]*|[\]PX^_][^\a\x1b\n]*\x1b?|[ -/]*)$`)
)

// PlainText turns output into text that is safe in a terminal. It drops escape sequences, keeps only the last state of
// a line that carriage returns overwrite, and spells out invalid bytes and all control characters but newline and tab.
func PlainText(data []byte) string {
	var text strings.Builder
	for line := range bytes.Lines(escape.ReplaceAll(data, nil)) {
		shown := bytes.TrimRight(line, "\r\n")
		for rest := shown[bytes.LastIndexByte(shown, '\r')+1:]; len(rest) > 0; {
			r, size := utf8.DecodeRune(rest)
			isByteToEscape := r != '\t' && (r == utf8.RuneError || unicode.IsControl(r))
			switch {
			case size == 1 && isByteToEscape:
				fmt.Fprintf(&text, `\x%02x`, rest[0])
			case size > 1 && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
				fmt.Fprintf(&text, `\u%04x`, r)
			default:
				text.WriteRune(r)
			}
			rest = rest[size:]
		}
		if line[len(line)-1] == '\n' {
			text.WriteByte('\n')
		}
	}
	return text.String()
}

// SettledBytes is how many bytes of data can be given to PlainText while more output may follow. The rest is a carriage return, or
// an incomplete character or escape sequence.
func SettledBytes(data []byte) int {
	const longestEscape = 256
	n := len(data)
	for i := max(0, n-utf8.UTFMax+1); i < n; i++ {
		if utf8.RuneStart(data[i]) && !utf8.FullRune(data[i:]) {
			n = i
		}
	}
	n -= len(openEscape.Find(data[max(0, n-longestEscape):n]))
	return len(bytes.TrimRight(data[:n], "\r"))
}

// Overwrites tells whether data returns to the start of the line that came before it, and writes there.
func Overwrites(data []byte) bool {
	line, _, _ := bytes.Cut(data, []byte("\n"))
	return bytes.ContainsRune(bytes.TrimRight(line, "\r"), '\r')
}
