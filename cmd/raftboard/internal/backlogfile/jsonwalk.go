package backlogfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
)

// The methods of this file move through JSON that may be larger than the window, the part of the input that is
// in memory. They check the syntax of what they pass.

type place struct {
	offset int64
	line   int
}

// leadIn is the start of the previous value. To explain a fault, syntaxError parses the text again from there.
type leadIn struct {
	place
	bracket string // the "[" or "{" that encloses the value; "" in a sequence of documents
}

func (j *jsonRows) place() place { return place{j.text.at, j.line} }

func (j *jsonRows) moveTo(p place) { j.text.at, j.text.loaded, j.line = p.offset, "", p.line }

func (j *jsonRows) startsWith(text string) bool { return strings.HasPrefix(j.text.view(), text) }

func (j *jsonRows) skip(n int) {
	j.line += strings.Count(j.text.view()[:n], "\n")
	j.text.skip(n)
}

// advance skips n bytes and the white space behind them.
func (j *jsonRows) advance(n int) {
	for n = skipSpace(j.text.view(), n); n > 0; n = skipSpace(j.text.view(), 0) {
		j.skip(n)
	}
}

// peekValue returns the next value unchecked, or its start if it does not fit in the window.
func (j *jsonRows) peekValue() (value string, fits bool) {
	view := j.text.view()
	end := valueEnd(view, 0)
	return view[:end], end < len(view) || j.text.seesEnd()
}

// takeValue checks the next value and moves behind it. If it has numbers that are not finite, j.finite holds its replacement.
func (j *jsonRows) takeValue(lead leadIn) (value string, replaced bool, err error) {
	value, fits := j.peekValue()
	if !fits {
		return "", false, j.syntaxError(lead)
	}
	j.finite, replaced = appendFinite(j.finite[:0], value)
	if _, at, why := board.CheckJSON(j.finite); why != "" {
		if !json.Valid(j.finite) {
			return "", false, j.syntaxError(lead)
		}
		return "", false, errorAt(j.line+bytes.Count(j.finite[:at], []byte("\n")), jsonHint, "a board cannot store this JSON: %s", why)
	}
	j.skip(len(value))
	return value, replaced, nil
}

// skipValue is takeValue for a value that may be a large array or object.
func (j *jsonRows) skipValue(lead leadIn, depth int) (err error) {
	const maxDepth = 32 // each level scans a whole window
	value, fits := j.peekValue()
	isLargeContainer := !fits && (value[0] == '[' || value[0] == '{')
	if !isLargeContainer || depth == maxDepth {
		_, _, err = j.takeValue(lead)
	} else {
		_, err = j.eachPart(func(_ string, lead leadIn) error { return j.skipValue(lead, depth+1) })
	}
	return err
}

// eachPart moves through the array or object that comes next. It calls take at each value, and take must move past that value.
// The name is that of the member, or the index of the element. eachPart returns the leadIn of the last part.
func (j *jsonRows) eachPart(take func(name string, lead leadIn) error) (last leadIn, err error) {
	opening, closing := "[", "]"
	if j.startsWith("{") {
		opening, closing = "{", "}"
	}
	j.advance(1)
	last = leadIn{j.place(), opening}
	more := !j.startsWith(closing)
	for i := 0; more; i++ {
		start := j.place()
		name := strconv.Itoa(i)
		if opening == "{" {
			if name, _, err = j.takeValue(last); err != nil {
				return last, err
			}
			j.advance(0)
			if name[0] != '"' || !j.startsWith(":") {
				return last, j.syntaxError(last)
			}
			name = render.Raw(name).Text()
			j.advance(1)
		}
		if err := take(name, last); err != nil {
			return last, err
		}
		last.place = start
		j.advance(0)
		if more = j.startsWith(","); more {
			j.advance(1)
		} else if !j.startsWith(closing) {
			return last, j.syntaxError(last)
		}
	}
	j.skip(1)
	return last, nil
}

// syntaxError explains why the window does not start with what it should. In a sequence of documents, such as JSON Lines, it names
// the line where the row starts, because a missing brace is only noticed in the next row.
func (j *jsonRows) syntaxError(lead leadIn) error {
	const cutOff = "the text is not valid JSON: it ends inside a value, so the file may be cut off"
	inSequence := lead.bracket == ""
	if j.text.at-lead.offset > 2*int64(j.limits.rowBytes) { // the value before is too large to parse again
		if !j.text.more() {
			return errorAt(j.line, damagedHint, cutOff)
		} else if !inSequence {
			return errorAt(j.line, jsonHint, "the text is not valid JSON near %s", quote(j.text.view()))
		}
		lead.place = j.place()
	}
	// Rebuild the text from the previous value to the end of the window, for encoding/json to find the fault in it.
	finite, _ := appendFinite([]byte(lead.bracket), j.text.slice(lead.offset, j.text.at))
	parseFrom := 0
	if inSequence { // the previous document is no part of this one
		parseFrom = len(finite)
	}
	finite, _ = appendFinite(finite, j.text.view())
	text := string(finite)
	linesAbove := lead.line - 1
	const isWhole = false // more text follows the window
	validSoFar := func() bool {
		return startsJSON(text[parseFrom:], isWhole) || inSequence && json.Valid(finite[parseFrom:])
	}
	if !j.text.seesEnd() && validSoFar() {
		return errorAt(j.line, "if the rows are an array inside this value, name its field with --rows-from; otherwise post a reference to the data",
			"the JSON value takes more than %d bytes", j.limits.rowBytes)
	}
	reportAt := parseFrom // the offset in text whose line the error names
	err := json.Unmarshal(finite[parseFrom:], new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		faultAt := parseFrom + max(int(syntax.Offset)-1, 0)
		if !inSequence {
			reportAt = faultAt
		}
		if strings.HasPrefix(syntax.Error(), "unexpected end") {
			// If another line starts with a brace, the parser has taken the next row for a part of this one.
			if inSequence && strings.Contains(strings.TrimSpace(text[parseFrom:]), "\n{") {
				return errorAt(linesAbove+lineAt(text, reportAt), jsonHint, "the text is not valid JSON: the value that begins here is never closed")
			}
			return errorAt(linesAbove+lineAt(text, reportAt), damagedHint, cutOff)
		}
		if what, fix, line := userfile.Mistake(text, faultAt); what != "" && (!inSequence || line == lineAt(text, reportAt)) {
			return errorAt(linesAbove+line, fix, "the text is not valid JSON: it has %s", what)
		}
	}
	return errorAt(linesAbove+lineAt(text, reportAt), jsonHint, "the text is not valid JSON: %v", err)
}
