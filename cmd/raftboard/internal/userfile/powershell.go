package userfile

import (
	"bytes"
	"errors"
	"slices"
	"unicode/utf8"
)

const pipeAsUTF8 = "name a file instead, or first run $OutputEncoding = [Console]::OutputEncoding = [Text.UTF8Encoding]::new()"

// Each is a constant: what Windows PowerShell 5.1 does to a pipe.
var (
	errLostLetters = errors.New("it has a ?, and Windows PowerShell 5.1 pipes a ? for each character outside ASCII; " + pipeAsUTF8)
	errAddedMark   = errors.New("a pipe of Windows PowerShell 5.1 has put a byte order mark before the text")
)

// DoubtStdin makes the Reader refuse an input that a pipe of Windows PowerShell 5.1 may have changed, because that cannot be undone.
// No program can see how the shell encodes its pipes. But the line that switches them to UTF-8 also switches the console. So with such a
// console, a ? is taken as it is, with a warning.
func (r *Reader) DoubtStdin(consoleIsUTF8 bool, warn func(text string)) {
	r.doubtsStdin = true
	r.onQuestionMark = func() error {
		if !consoleIsUTF8 {
			return errLostLetters
		}
		warn("warning: the input has a ?; unless $OutputEncoding is UTF-8, Windows PowerShell 5.1 pipes a ? for each character outside ASCII")
		return nil
	}
}

// A letterWatch notices whether a piped text may have lost its non-ASCII characters, which PowerShell 5.1 replaces by "?".
type letterWatch struct{ hasQuestionMark, hasOtherLetters bool }

func (w *letterWatch) Write(piece []byte) (int, error) {
	w.hasQuestionMark = w.hasQuestionMark || bytes.ContainsRune(piece, '?')
	w.hasOtherLetters = w.hasOtherLetters || slices.ContainsFunc(piece, func(b byte) bool { return b >= utf8.RuneSelf })
	return len(piece), nil
}

func (w *letterWatch) mayHaveLostLetters() bool { return w.hasQuestionMark && !w.hasOtherLetters }
