package userfile

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

const (
	pipeAsUTF8        = "name a file instead, or first run $OutputEncoding = [Text.UTF8Encoding]::new()"
	lostLetterWarning = "warning: the input has a ?, and by default Windows PowerShell 5.1 pipes a ? for each character outside ASCII; " +
		"if it had such characters, " + pipeAsUTF8
	addedMarkWarning = "warning: Windows PowerShell 5.1 has put a byte order mark before the input; " + pipeAsUTF8
)

// DoubtStdin makes the Reader warn of the changes that Windows PowerShell 5.1 makes to a pipe. They cannot be undone.
func (r *Reader) DoubtStdin(warn func(text string)) { r.warnOfPipe = warn }

// A letterWatch notices whether a piped text may have lost its non-ASCII characters, which PowerShell 5.1 replaces by "?".
type letterWatch struct{ hasQuestionMark, hasOtherLetters bool }

func (w *letterWatch) Write(piece []byte) (int, error) {
	w.hasQuestionMark = w.hasQuestionMark || bytes.ContainsRune(piece, '?')
	w.hasOtherLetters = w.hasOtherLetters || slices.ContainsFunc(piece, func(b byte) bool { return b >= utf8.RuneSelf })
	return len(piece), nil
}

func (w *letterWatch) mayHaveLostLetters() bool { return w.hasQuestionMark && !w.hasOtherLetters }
