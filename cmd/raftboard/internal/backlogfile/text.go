package backlogfile

import (
	"io"
	"iter"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/internal/errors/hint"
)

const (
	byteOrderMark = "\ufeff"
	encodingHint  = "save the file as UTF-8, or name its encoding, as in --encoding windows-1250"
	splitHint     = "split the file and post the parts one after the other, prerequisites first"
)

// pieces yields the text in parts. It never cuts inside a character, inside a line break, or between a line break and a byte order mark.
func (w window) pieces() iter.Seq[string] {
	const slack = 16 // how many bytes a piece may grow by in order to end at a safe place
	// isBadCut tells whether a piece must not end with the byte last, when rest follows.
	isBadCut := func(last byte, rest string) bool {
		inLineBreak := last == '\r' && strings.Contains(rest[:min(3, len(rest))], "\n")
		beforeMark := (last == '\r' || last == '\n') && strings.HasPrefix(rest, byteOrderMark)
		return !utf8.RuneStart(rest[0]) || inLineBreak || beforeMark
	}
	return func(yield func(string) bool) {
		for size := w.r.limits.rowBytes / 64; w.more(); {
			text := w.slice(w.at, w.at+int64(size+slack))
			n := min(size, len(text))
			for n < len(text) && isBadCut(text[n-1], text[n:]) {
				n++
			}
			w.skip(n)
			if !yield(text[:n]) {
				return
			}
		}
	}
}

// survey is what must be known of a whole text before its first row can be read.
type survey struct {
	invalid, replaced, nul int  // the first line that has invalid UTF-8, U+FFFD or a NUL, respectively; 0 if there is none
	multiByte              bool // it has a valid character of several bytes
	lineFeeds, loneReturns int
	untidy                 bool // it has a carriage return, or a byte order mark behind a line break
}

func surveyOf(text window) (s survey) {
	for piece := range text.pieces() {
		// noteFirst sets *line to the line of an offset in this piece, unless it is set already. The offset -1 means no find.
		noteFirst := func(line *int, offset int) {
			if *line == 0 && offset >= 0 {
				*line = s.lineFeeds + lineAt(piece, offset)
			}
		}
		noteFirst(&s.invalid, firstInvalid(piece))
		noteFirst(&s.replaced, strings.Index(piece, "\ufffd"))
		noteFirst(&s.nul, strings.IndexByte(piece, 0))
		s.untidy = s.untidy || strings.Contains(piece, "\r") || strings.Contains(piece, "\n"+byteOrderMark)
		s.lineFeeds += strings.Count(piece, "\n")
		s.loneReturns += strings.Count(withoutCRLF(piece), "\r")
	}
	if s.invalid > 0 { // the search is slow, and matters only then
		for piece := range text.pieces() {
			s.multiByte = s.multiByte || strings.ContainsFunc(piece, func(c rune) bool { return c >= utf8.RuneSelf && c != utf8.RuneError })
		}
	}
	return s
}

func withoutCRLF(text string) string {
	text = strings.ReplaceAll(text, "\r\r\n", "\n") // CRLF written through a Windows text stream
	return strings.ReplaceAll(text, "\r\n", "\n")
}

// decode returns the input as UTF-8 whose lines end with "\n".
func (r *reader) decode(text window, found survey) (window, error) {
	enc, err := r.encodingOf(text.view(), found)
	if err != nil {
		return text, err
	}
	badLine := found.invalid
	if enc != unicode.UTF8 {
		decoded := r.newSpool()
		if _, err := io.Copy(decoded, enc.NewDecoder().Reader(text.source.Reader())); err != nil {
			return text, err
		}
		text.source.Close()
		text = r.windowOn(decoded)
		found = surveyOf(text)
		badLine = found.replaced // the decoders replace what they cannot read
	}
	if badLine > 0 {
		return text, errorAt(badLine, "give a PDF or a picture to --attach; for a text, "+encodingHint, "the text is not valid %v", enc)
	}
	if found.nul > 0 {
		advice := hint.Local.Choose(`if NUL separates the rows, pipe the file through tr '\0' '\n'; if it pads the file, through tr -d '\0'`,
			`pipe in its parts: (Get-Content FILE -Raw -Encoding UTF8) -split "\0"`)
		return text, errorAt(found.nul, advice, "the text has a NUL byte")
	}
	if found.untidy {
		tidy := r.newSpool()
		for piece := range text.pieces() {
			piece = withoutCRLF(piece)
			if found.loneReturns > found.lineFeeds { // the file ends its lines with "\r" alone
				piece = strings.ReplaceAll(piece, "\r", "\n")
			}
			// Files that were joined with cat have byte order marks in the middle.
			tidy.Append([]byte(strings.ReplaceAll(piece, "\n"+byteOrderMark, "\n")))
		}
		text.source.Close()
		text = r.windowOn(tidy)
	}
	for strings.HasPrefix(text.view(), byteOrderMark) {
		text.skip(len(byteOrderMark))
	}
	text.trimEnd(func(c rune) bool { return c == '\x1a' || c == '\r' }) // DOS ends a file with 0x1a
	return text, nil
}

// withoutCodeFence removes a Markdown fence around the whole text, as models write it. The lines
// keep their numbers.
func withoutCodeFence(text window) window {
	const fence = "```"
	body := text
	body.trimEnd(func(c rune) bool { return c == ' ' || c == '\n' })
	if strings.HasPrefix(body.view(), fence) && strings.HasSuffix(body.tail(), "\n"+fence) {
		body.end -= int64(len(fence))
		if start := strings.IndexByte(body.view(), '\n'); start >= 0 && body.at+int64(start)+1 < body.end {
			body.skip(start)
			return body
		}
	}
	return text
}

// encodingOf chooses the encoding from the options, from raw, which is the start of the input, and from the survey of all of it.
func (r *reader) encodingOf(raw string, found survey) (encoding.Encoding, error) {
	// UTF-16 without a byte order mark shows in the high bytes of the first two characters, which are zero for ASCII.
	hasHighBytesAt := func(i int) bool { return len(raw) >= 4 && raw[i] == 0 && raw[i+2] == 0 }
	switch marked := userfile.MarkedEncoding(raw); {
	case marked != nil:
		return marked, nil
	case r.opts.Encoding != "":
		enc, err := htmlindex.Get(strings.Replace(strings.ToLower(r.opts.Encoding), "latin-", "latin", 1))
		if err != nil {
			return nil, errorAt(0, encodingHint, "the encoding %q is unknown", r.opts.Encoding)
		}
		return enc, nil
	case hasHighBytesAt(1) && strings.Contains(raw, "\n\x00"):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), nil
	case hasHighBytesAt(0) && strings.Contains(raw, "\x00\n"):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), nil
	}
	// A file with valid multi-byte characters beside invalid bytes is damaged UTF-8, not Latin-1.
	if found.invalid == 0 || found.multiByte {
		return unicode.UTF8, nil
	}
	r.noteLoss("line %d is not UTF-8, so the file is read as Windows-1252 (Latin-1); --encoding names another encoding", found.invalid)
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
