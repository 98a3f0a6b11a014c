package backlogfile

import (
	"fmt"
	"strings"
)

// Error is a fault in the file.
type Error struct {
	Line int // 0 if the fault concerns the whole file
	Msg  string
	Hint string // the next step
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Msg
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Msg)
}

func errorAt(line int, hint, format string, args ...any) error {
	return &Error{Line: line, Msg: fmt.Sprintf(format, args...), Hint: hint}
}

// quote shows text from the file in a message, shortened and with control characters escaped.
func quote(text string) string {
	const most = 100
	if len(text) > most {
		return fmt.Sprintf("%q…", strings.ToValidUTF8(text[:most], ""))
	}
	return fmt.Sprintf("%q", text)
}

// lineAt returns the number of the line that holds the byte at offset.
func lineAt(text string, offset int) int { return 1 + strings.Count(text[:offset], "\n") }
