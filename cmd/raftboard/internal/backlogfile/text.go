package backlogfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/internal/hint"
)

const (
	byteOrderMark = "\ufeff"
	encodingHint  = "save the file as UTF-8, or name its encoding, as in --encoding windows-1252 (Western Europe), windows-1251 (Cyrillic) or shift_jis"
	pieceBytes    = 64 << 10
)

// encodingOf returns the encoding that a byte order mark at the start of head names, or else the label, or else UTF-8.
func encodingOf(head []byte, label string) (encoding.Encoding, error) {
	if marked := userfile.MarkedEncoding(string(head)); marked != nil {
		return marked, nil
	}
	if label == "" {
		return unicode.UTF8, nil
	}
	enc, err := htmlindex.Get(strings.Replace(strings.ToLower(label), "latin-", "latin", 1))
	if err != nil {
		return nil, errorAt(0, encodingHint, "the encoding %q is unknown", label)
	}
	return enc, nil
}

// decode writes a text as UTF-8 whose lines end with "\n", and counts those line ends. It refuses what it cannot convert exactly.
func decode(out io.Writer, raw *io.SectionReader, label string) (lineEnds int, _ error) {
	enc, err := encodingOf(headOf(raw), label)
	if err != nil {
		return 0, err
	}
	open := func() *bufio.Reader {
		var source io.Reader = io.NewSectionReader(raw, 0, raw.Size())
		if enc != unicode.UTF8 { // its decoder would hide invalid bytes
			source = enc.NewDecoder().Reader(source)
		}
		return buffered(source, raw.Size()+1)
	}
	endsLinesWithCR := !hasLineFeed(open()) // as old Macs do
	in := open()
	var tidy []byte
	for first, last := true, false; !last; first = false {
		var piece []byte
		if piece, last, err = nextPiece(in); err != nil {
			return 0, diskError(err)
		}
		if first {
			piece = bytes.TrimLeft(piece, byteOrderMark)
		}
		if last {
			piece = bytes.TrimRight(piece, "\r\x1a") // DOS ends a file with 0x1a
		}
		if endsLinesWithCR {
			piece = bytes.ReplaceAll(piece, []byte("\r"), []byte("\n"))
		} else if bytes.ContainsRune(piece, '\r') {
			tidy = appendWithoutCRLF(tidy[:0], piece)
			piece = tidy
		}
		if err := checkPiece(piece, enc, lineEnds, raw); err != nil {
			return 0, err
		}
		lineEnds += bytes.Count(piece, []byte("\n"))
		if _, err := out.Write(piece); err != nil {
			return 0, err
		}
	}
	return lineEnds, nil
}

// buffered gives a short input a short buffer, because a folder may have many.
func buffered(in io.Reader, size int64) *bufio.Reader {
	return bufio.NewReaderSize(in, int(min(max(size, 512), pieceBytes)))
}

// nextPiece cuts neither inside a character nor inside a line end. The piece is valid until the next call.
func nextPiece(in *bufio.Reader) (piece []byte, last bool, err error) {
	piece, err = in.Peek(in.Size())
	if err == io.EOF {
		return piece, true, nil
	} else if err != nil {
		return nil, false, err
	}
	end := len(piece) - 1
	for end > len(piece)/2 && (!utf8.RuneStart(piece[end]) || piece[end-1] == '\r') {
		end--
	}
	_, err = in.Discard(end)
	return piece[:end], false, err
}

// appendWithoutCRLF drops all carriage returns before a line feed. There are two if a program wrote CR LF to a Windows text stream.
func appendWithoutCRLF(out, text []byte) []byte {
	for line := range bytes.Lines(text) {
		if body, ended := bytes.CutSuffix(line, []byte("\n")); ended {
			out = append(append(out, bytes.TrimRight(body, "\r")...), '\n')
		} else {
			out = append(out, line...)
		}
	}
	return out
}

// checkPiece refuses what was no text in its encoding.
func checkPiece(piece []byte, enc encoding.Encoding, linesAbove int, raw *io.SectionReader) error {
	at := -1
	if enc != unicode.UTF8 {
		at = bytes.IndexRune(piece, utf8.RuneError) // the decoders put this character for what they cannot read
	} else if !utf8.Valid(piece) {
		at, _, _ = encoding.UTF8Validator.Transform(make([]byte, len(piece)), piece, true)
	}
	if at >= 0 {
		return errorAt(linesAbove+lineAt(string(piece), at), encodingAdvice(raw)+"; give a PDF or a picture to --attach", "the text is not valid %v", enc)
	}
	if at := bytes.IndexByte(piece, 0); at >= 0 {
		advice := hint.Local.Choose(`if NUL separates the rows, pipe the file through tr '\0' '\n'; if it pads the file, through tr -d '\0'`,
			`pipe in its parts: (Get-Content FILE -Raw -Encoding UTF8) -split "\0"`)
		return errorAt(linesAbove+lineAt(string(piece), at), "for UTF-16 without a byte order mark, add --encoding utf-16le; "+advice, "the text has a NUL byte")
	}
	return nil
}

// encodingAdvice is the hint for a text that cannot be decoded. No --encoding suits one that begins as UTF-8 and goes on otherwise.
func encodingAdvice(raw *io.SectionReader) string {
	lines := bufio.NewScanner(io.NewSectionReader(raw, 0, raw.Size()))
	for line := 1; lines.Scan() && utf8.Valid(lines.Bytes()); line++ {
		if isASCII := utf8.RuneCount(lines.Bytes()) == len(lines.Bytes()); !isASCII {
			return fmt.Sprintf("line %d is UTF-8, so correct the lines that are not; --encoding suits only a file that is all in one encoding", line)
		}
	}
	return encodingHint
}

// headOf returns enough of an input to tell its kind. If the disk fails, a later read reports that.
func headOf(raw io.ReaderAt) []byte {
	head := make([]byte, 4<<10)
	n, _ := raw.ReadAt(head, 0)
	return head[:n]
}

func hasLineFeed(in *bufio.Reader) bool {
	for {
		if _, err := in.ReadSlice('\n'); err != bufio.ErrBufferFull {
			return err == nil
		}
	}
}
