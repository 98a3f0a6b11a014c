package userfile

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

const (
	// Standard names standard input or output in place of a file.
	Standard = "-"
	// MaxBytes bounds what is read into memory at once. It is the size of the largest request.
	MaxBytes = 1 << 20

	byteOrderMark = "\ufeff"
	readHint      = "name a readable file, or - for standard input"
)

// Reader opens the inputs of one command.
type Reader struct {
	ctx     context.Context
	stdin   io.Reader   // nil once it is in use
	waiting atomic.Bool // stdin is open and has not ended
	most    int         // bytes of an input that is read into memory

	doubtsStdin    bool         // the shell's pipe may have changed the input
	onQuestionMark func() error // judges an input that may have lost letters in that pipe
}

// NewReader returns a Reader that stops waiting for stdin when ctx ends.
func NewReader(ctx context.Context, stdin io.Reader) *Reader {
	return &Reader{ctx: ctx, stdin: stdin, most: MaxBytes}
}

// Allow raises the limit of MaxBytes, for a command that has a use for an input which is too large to be sent.
func (r *Reader) Allow(bytes int) { r.most = bytes }

// Label is what a message calls an input.
func Label(name string) string {
	if name == Standard {
		return "standard input"
	}
	return name
}

// Open opens an input of any size.
func (r *Reader) Open(name string) (io.ReadCloser, error) {
	if name == Standard {
		return r.openStdin()
	}
	if name == "" {
		return nil, exitcode.Usagef(readHint, "the file name is empty")
	}
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return nil, exitcode.Usagef(readHint, "%s is a directory", name)
	}
	f, err := os.Open(name)
	if err != nil && strings.ContainsAny(name, "*?") { // the shells of Windows pass them on
		return nil, exitcode.Usagef(readHint+"; wildcards are not expanded", "%v", err)
	}
	if err != nil {
		return nil, exitcode.Usagef(readHint, "%v", err)
	}
	return f, nil
}

// openStdin reads through a pipe, because nothing can interrupt a read of standard input itself.
func (r *Reader) openStdin() (io.ReadCloser, error) {
	stdin := r.stdin
	if stdin == nil { // a second reader would get an empty text
		return nil, exitcode.Usagef("put one of the inputs into a file", "standard input (-) can be named only once")
	}
	r.stdin = nil
	r.waiting.Store(true)
	out, in := io.Pipe()
	stop := context.AfterFunc(r.ctx, func() { in.CloseWithError(r.ctx.Err()) })
	go func() {
		defer stop()
		var letters letterWatch
		if r.doubtsStdin {
			stdin = io.TeeReader(stdin, &letters)
		}
		_, err := io.Copy(in, stdin)
		if err == nil && letters.mayHaveLostLetters() {
			err = r.onQuestionMark()
		}
		// If the context has ended first, waiting stays set, so that Interrupted reports it.
		r.waiting.Store(r.ctx.Err() != nil)
		in.CloseWithError(err)
	}()
	return out, nil
}

// Interrupted tells whether the context ended before standard input did. A parser cannot tell that from a damaged input, so its caller
// asks here.
func (r *Reader) Interrupted() bool { return r != nil && r.ctx.Err() != nil && r.waiting.Load() }

// Bytes reads an input of up to MaxBytes, byte for byte.
func (r *Reader) Bytes(name string) ([]byte, error) {
	return r.read(name, func(in io.Reader) io.Reader { return in })
}

// StoredJSON is Bytes for a JSON value that the board will store. It converts the input as Decoded does, but refuses damaged
// UTF-16 or UTF-32, in which Decoded would replace characters.
func (r *Reader) StoredJSON(name string) ([]byte, error) {
	data, _, err := r.decodeExactly(name)
	return data, err
}

// StoredText is StoredJSON for a text. A text in UTF-8 is stored byte for byte, so it keeps its byte order mark.
func (r *Reader) StoredText(name string) ([]byte, error) {
	data, original, err := r.decodeExactly(name)
	if err != nil || !bytes.HasPrefix(original, []byte(byteOrderMark)) {
		return data, err
	}
	if r.doubtsStdin && name == Standard {
		return nil, exitcode.Usagef(pipeAsUTF8, "%v", errAddedMark)
	}
	return original, nil
}

// decodeExactly returns an input both decoded and as it was. It refuses one whose conversion would lose anything.
func (r *Reader) decodeExactly(name string) (decoded, original []byte, err error) {
	var seen bytes.Buffer
	decoded, err = r.read(name, func(in io.Reader) io.Reader { return Decoded(io.TeeReader(in, &seen)) })
	enc := MarkedEncoding(seen.String())
	if err != nil || enc == nil || enc == unicode.UTF8 {
		return decoded, seen.Bytes(), err
	}
	if again, err := enc.NewEncoder().Bytes(decoded); err != nil || !bytes.Equal(again, seen.Bytes()) {
		return nil, nil, refuse(boardpb.Code_CODE_BAD_ENCODING, "save it again as UTF-8; post, set, append and complete take a binary file with --attach",
			"%s begins like UTF-16 or UTF-32, but is damaged or is not text", Label(name))
	}
	return decoded, seen.Bytes(), nil
}

// Text is Bytes for a document that the command interprets. See Decoded.
func (r *Reader) Text(name string) ([]byte, error) { return r.read(name, Decoded) }

func (r *Reader) read(name string, decode func(io.Reader) io.Reader) ([]byte, error) {
	in, err := r.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	data, err := io.ReadAll(io.LimitReader(decode(in), int64(r.most)+1))
	switch {
	case err != nil:
		return nil, exitcode.Usagef(readHint, "reading %s: %v", Label(name), err)
	case len(data) > r.most:
		return nil, refuse(boardpb.Code_CODE_TOO_LARGE, "store it elsewhere and put a reference on the board",
			"%s holds more than %d bytes, the largest request", Label(name), MaxBytes)
	}
	return data, nil
}

// Decoded skips a byte order mark, and converts the UTF-16 or UTF-32 that the mark announces to UTF-8.
// Windows editors and PowerShell's > write such files.
func Decoded(in io.Reader) io.Reader {
	buffered := bufio.NewReader(in)
	head, _ := buffered.Peek(4) // the next read meets the error again
	switch enc := MarkedEncoding(string(head)); enc {
	case nil: // there is no mark
	case unicode.UTF8: // its decoder would hide invalid bytes
		_, _ = buffered.Discard(len(byteOrderMark))
	default:
		return enc.NewDecoder().Reader(buffered)
	}
	return buffered
}

// MarkedEncoding returns the encoding that a byte order mark at the start of text announces, or nil.
func MarkedEncoding(text string) encoding.Encoding {
	switch {
	case strings.HasPrefix(text, byteOrderMark):
		return unicode.UTF8
	case strings.HasPrefix(text, "\xff\xfe\x00\x00"):
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case strings.HasPrefix(text, "\x00\x00\xfe\xff"):
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	case strings.HasPrefix(text, "\xff\xfe"):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case strings.HasPrefix(text, "\xfe\xff"):
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	}
	return nil
}

// CheckText refuses what a board does not take as text. The parameter what names the text in the message. The message does not quote the
// text, which may be a secret.
func CheckText(what, text string) error {
	for at, c := range text {
		// range gives RuneError for an invalid byte, but also for the valid character U+FFFD.
		isInvalid := c == utf8.RuneError && !strings.HasPrefix(text[at:], "\ufffd")
		if c == 0 || isInvalid {
			// Guess the encoding for the hint. A NUL, or a byte order mark other than that of UTF-8, suggests UTF-16.
			from := "windows-1252"
			if enc := MarkedEncoding(text); c == 0 || enc != nil && enc != unicode.UTF8 {
				from = "utf-16"
			}
			converter := hint.Local.Choose("iconv -f "+from+" -t utf-8", "Notepad's Save As")
			return refuse(boardpb.Code_CODE_BAD_ENCODING, "convert it to UTF-8 first, for example with "+converter+"; post, set, append and complete take a PDF or a picture with --attach",
				"%s is not UTF-8, or has a NUL, at byte %d (line %d)", what, at, lineAt(text, at))
		}
	}
	return nil
}

func lineAt(text string, at int) int { return 1 + strings.Count(text[:at], "\n") }

func refuse(code boardpb.Code, hint, format string, args ...any) *exitcode.Refused {
	return &exitcode.Refused{Result: &boardpb.Result{Code: code, Message: fmt.Sprintf(format, args...), Hint: hint}}
}
