package job

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// The reasons why an output makes no result.
var (
	errTooLarge = fmt.Errorf("the output makes a result of more than %d bytes, which no board accepts", state.MaxValueBytes)
	ErrTooLong  = fmt.Errorf("the output has more than %d MiB", LongestOutput>>20)
	ErrNotText  = errors.New("the output is not UTF-8, or contains a NUL" + hint.Local.Choose("", " (chcp 65001 makes a batch file print UTF-8)"))
	ErrNotJSON  = errors.New("the output is not one JSON document")
	ErrUnclear  = errors.New("could be text or JSON, and as JSON it would be read back with other characters")
)

// Form says what a command's output is. If neither Text nor JSON is set, it is JSON only where that changes nothing for a reader.
type Form struct {
	Text, JSON bool
	// ChangedLineEnds, if set, is called when the CRLF line ends within a result were changed to LF.
	ChangedLineEnds func()
}

// Result turns a command's output into a result, or into none if it is empty. One final newline is no part of a text, because
// "results --text" prints one.
func (f Form) Result(stdout []byte) ([]byte, error) {
	if len(stdout) == 0 {
		return nil, nil
	}
	if !utf8.Valid(stdout) || bytes.IndexByte(stdout, 0) >= 0 {
		return nil, ErrNotText
	}
	lines := program.Text(stdout)
	result, err := f.valueOf(bytes.TrimSuffix(lines, []byte("\n")))
	if err != nil {
		return nil, err
	}
	if len(result) > state.MaxValueBytes {
		return nil, errTooLarge
	}
	changedInside := len(lines) < len(stdout) && bytes.Contains(bytes.TrimSpace(stdout), []byte("\r\n"))
	if changedInside && f.ChangedLineEnds != nil {
		f.ChangedLineEnds()
	}
	return result, nil
}

func (f Form) valueOf(text []byte) ([]byte, error) {
	document := bytes.Trim(bytes.TrimPrefix(text, []byte("\ufeff")), " \t\r\n")
	_, at, flaw := board.CheckJSON(document)
	switch {
	case f.JSON && flaw != "":
		return nil, fmt.Errorf("%w: %s at byte %d", ErrNotJSON, flaw, at)
	case f.Text || flaw != "":
		return render.AppendString(nil, string(text)), nil
	case f.JSON, document[0] == '{', document[0] == '[', readsBack(text):
		return document, nil
	}
	const longestQuote = 40 // a longer one is not cut, because a part of a secret would not be masked
	if len(text) > longestQuote {
		return nil, fmt.Errorf("the output %w", ErrUnclear)
	}
	return nil, fmt.Errorf("the output %#q %w", text, ErrUnclear)
}

// readsBack tells whether a program that parses a bare JSON value still has these very characters. A string loses its quotes, and a
// number becomes the nearest float, which Go and JavaScript write alike. Languages differ in how they write exponents and -0.
func readsBack(text []byte) bool {
	var value any
	if json.Unmarshal(text, &value) != nil {
		return false
	}
	switch value.(type) {
	case string:
		return false
	case float64:
		if bytes.ContainsAny(text, "eE") || string(text) == "-0" {
			return false
		}
	}
	again, _ := json.Marshal(value) // it has just been parsed
	return bytes.Equal(again, text)
}
