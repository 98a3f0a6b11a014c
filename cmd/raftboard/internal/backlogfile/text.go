package backlogfile

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"raftboard/cmd/raftboard/internal/userfile"
)

const (
	byteOrderMark = "\ufeff"
	encodingHint  = "save the file as UTF-8, or name its encoding, as in --encoding windows-1250"
	splitHint     = "split the file and post the parts one after the other, prerequisites first"
)

// decode returns the input as UTF-8 whose lines end with "\n".
func (r *reader) decode(text string) (string, error) {
	enc, err := r.encodingOf(text)
	if err != nil {
		return "", err
	}
	bad := firstInvalid(text)
	if enc != unicode.UTF8 {
		if text, err = enc.NewDecoder().String(text); err != nil {
			return "", err
		}
		bad = strings.IndexRune(text, utf8.RuneError) // the decoders replace what they cannot read
	}
	if bad >= 0 {
		return "", errorAt(lineAt(text, bad), encodingHint, "the text is not valid %v", enc)
	}
	if at := strings.IndexByte(text, 0); at >= 0 {
		return "", errorAt(lineAt(text, at), `if NUL separates the rows, pipe the file through tr '\0' '\n'`, "the text has a NUL byte")
	}
	text = strings.ReplaceAll(text, "\r\r\n", "\n") // CRLF written through a Windows text stream
	text = strings.ReplaceAll(text, "\r\n", "\n")
	if strings.Count(text, "\r") > strings.Count(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	text = strings.ReplaceAll(text, "\n"+byteOrderMark, "\n") // files joined with cat
	return strings.TrimRight(strings.TrimLeft(text, byteOrderMark), "\x1a\r"), nil
}

// withoutCodeFence removes a Markdown fence around the whole text, as models write it. The lines
// keep their numbers.
func withoutCodeFence(text string) string {
	body, closed := strings.CutSuffix(strings.TrimRight(text, " \n"), "\n```")
	if start := strings.IndexByte(body, '\n'); closed && start >= 0 && strings.HasPrefix(body, "```") {
		return text[start : len(body)+1]
	}
	return text
}

func (r *reader) encodingOf(raw string) (encoding.Encoding, error) {
	switch marked := userfile.MarkedEncoding(raw); {
	case marked != nil:
		return marked, nil
	case r.opts.Encoding != "":
		enc, err := htmlindex.Get(strings.Replace(strings.ToLower(r.opts.Encoding), "latin-", "latin", 1))
		if err != nil {
			return nil, errorAt(0, encodingHint, "the encoding %q is unknown", r.opts.Encoding)
		}
		return enc, nil
	case len(raw) >= 4 && raw[1] == 0 && raw[3] == 0 && strings.Contains(raw, "\n\x00"):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), nil
	case len(raw) >= 4 && raw[0] == 0 && raw[2] == 0 && strings.Contains(raw, "\x00\n"):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), nil
	}
	// A file with valid multi-byte characters beside invalid bytes is damaged UTF-8, not Latin-1.
	bad := firstInvalid(raw)
	if bad < 0 || strings.ContainsFunc(raw, func(c rune) bool { return c >= utf8.RuneSelf && c != utf8.RuneError }) {
		return unicode.UTF8, nil
	}
	r.noteLoss("line %d is not UTF-8, so the file is read as Windows-1252 (Latin-1); --encoding names another encoding", lineAt(raw, bad))
	return charmap.Windows1252, nil
}

// firstInvalid returns the offset of the first byte that is not UTF-8, or -1.
func firstInvalid(text string) int {
	if utf8.ValidString(text) { // much faster than the search
		return -1
	}
	for at, c := range text {
		if c == utf8.RuneError && !strings.HasPrefix(text[at:], "\ufffd") {
			return at
		}
	}
	return -1
}
