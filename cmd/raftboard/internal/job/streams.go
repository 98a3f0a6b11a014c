package job

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var (
	// ErrTooLarge says that a command printed more than a value can hold.
	ErrTooLarge = fmt.Errorf("the output makes a result of more than %d bytes, which no board accepts", state.MaxValueBytes)
	errNotText  = errors.New("the output is not UTF-8, or contains a NUL; encode it, for example with base64")
)

// inputOf is what a command reads for an item: a JSON string as plain text, and any other value as
// one line of JSON. It ends with a newline, without which a shell's read fails.
func inputOf(value []byte) []byte {
	var line bytes.Buffer
	if json.Compact(&line, value) != nil { // the board holds only JSON, so the item has no value
		return nil
	}
	text := line.String()
	if text[0] == '"' {
		_ = json.Unmarshal(value, &text) // Compact has checked it
	}
	return []byte(strings.TrimSuffix(text, "\n") + "\n")
}

// resultOf turns a command's output into a result: nothing if it is empty, a JSON document if the
// board accepts it as one, and otherwise a string without the final newline.
func resultOf(stdout []byte, text bool) ([]byte, error) {
	if len(stdout) == 0 {
		return nil, nil
	}
	if !utf8.Valid(stdout) || bytes.IndexByte(stdout, 0) >= 0 {
		return nil, errNotText
	}
	document := bytes.Trim(bytes.TrimPrefix(stdout, []byte("\ufeff")), " \t\r\n")
	if code, _, _ := board.CheckJSON(document); !text && code == boardpb.Code_CODE_UNSPECIFIED {
		return document, nil
	}
	if line, found := bytes.CutSuffix(stdout, []byte("\n")); found {
		stdout = bytes.TrimSuffix(line, []byte("\r"))
	}
	result := render.AppendString(nil, string(stdout))
	if len(result) > state.MaxValueBytes {
		return nil, ErrTooLarge
	}
	return result, nil
}

// output collects a standard output up to the size of the largest value.
type output struct {
	data     []byte
	tooLarge bool
	overflow func(error) // stops the command
}

func (o *output) Write(p []byte) (int, error) {
	if o.tooLarge = o.tooLarge || len(o.data)+len(p) > state.MaxValueBytes; o.tooLarge {
		o.overflow(ErrTooLarge)
	} else {
		o.data = append(o.data, p...)
	}
	return len(p), nil
}

const (
	// longestLine is where a line of standard error is broken in the log.
	longestLine = 8 << 10
	// reasonBytes leaves room in a reason for the exit status, and for what the board puts in front
	// when it parks the item. The board would cut the end, which matters most.
	reasonBytes = state.MaxText - 80
)

// terminalCode is a constant: the escape sequences with which programs set colors and move the cursor.
var terminalCode = regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]`)

// errorLog splits a standard error into lines that are safe to show, and remembers its end.
type errorLog struct {
	log  func(line string)
	line []byte
	tail string
}

func (e *errorLog) Write(p []byte) (int, error) {
	for _, c := range p {
		if c == '\n' || c == '\r' {
			e.flush()
			continue
		}
		if len(e.line) >= longestLine && (utf8.RuneStart(c) || len(e.line) >= longestLine+utf8.UTFMax) {
			e.flush()
		}
		e.line = append(e.line, c)
	}
	return len(p), nil
}

func (e *errorLog) flush() {
	line := strings.TrimRightFunc(terminalCode.ReplaceAllString(string(e.line), ""), unicode.IsSpace)
	e.line = e.line[:0]
	if line == "" {
		return
	}
	line = render.Safe(strings.ReplaceAll(line, "\t", "    "))
	e.log(line)
	if e.tail != "" {
		e.tail += " | "
	}
	e.tail += strings.TrimSpace(line)
	e.tail = lastBytes(e.tail, reasonBytes)
}

func lastBytes(text string, n int) string {
	if extra := len(text) - n; extra > 0 {
		return "…" + strings.ToValidUTF8(text[extra+len("…"):], "")
	}
	return text
}

// endOf words the end of an output for a reason.
func endOf(output []byte) string {
	end := &errorLog{log: func(string) {}}
	_, _ = end.Write(output[max(0, len(output)-longestLine):]) // it cannot fail
	end.flush()
	return end.tail
}
