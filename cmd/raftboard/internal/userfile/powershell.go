package userfile

import (
	"bytes"
	"errors"
	"slices"
	"unicode/utf8"
)

// Each is a constant: what Windows PowerShell 5.1 does to a pipe.
var (
	errLostLetters = errors.New("it has a ?, and Windows PowerShell 5.1 pipes a ? for each character outside ASCII; name a file instead")
	errAddedMark   = errors.New("a pipe of Windows PowerShell 5.1 has put a byte order mark before the text")
)

// DoubtStdin makes the Reader refuse an input that a pipe of Windows PowerShell 5.1 may have changed, because that cannot be undone.
func (r *Reader) DoubtStdin() { r.doubtsStdin = true }

// A letterWatch notices whether a piped text may have lost its non-ASCII characters, which PowerShell 5.1 replaces by "?".
type letterWatch struct{ hasQuestionMark, hasOtherLetters bool }

func (w *letterWatch) Write(piece []byte) (int, error) {
	w.hasQuestionMark = w.hasQuestionMark || bytes.ContainsRune(piece, '?')
	w.hasOtherLetters = w.hasOtherLetters || slices.ContainsFunc(piece, func(b byte) bool { return b >= utf8.RuneSelf })
	return len(piece), nil
}

func (w *letterWatch) mayHaveLostLetters() bool { return w.hasQuestionMark && !w.hasOtherLetters }
