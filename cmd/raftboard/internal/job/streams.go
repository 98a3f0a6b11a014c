package job

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/cmd/raftboard/render"
)

// This file deals with a command's streams: an item's value becomes its input, its output is collected, and its other lines become
// text that is safe to show on a terminal.

// TextOf is an item's value as a command gets it: a JSON string as plain text, and any other value as one line of JSON.
func TextOf(value []byte) (text string, hasValue bool) {
	var line bytes.Buffer
	if json.Compact(&line, value) != nil { // the board holds only JSON, so the item has no value
		return "", false
	}
	text = line.String()
	if text[0] == '"' {
		_ = json.Unmarshal(value, &text) // Compact has checked it
	}
	return text, true
}

// inputOf is what a command reads for an item. It ends with a newline, without which a shell's read fails.
func inputOf(value []byte) []byte {
	text, hasValue := TextOf(value)
	if !hasValue {
		return nil
	}
	return []byte(strings.TrimSuffix(text, "\n") + "\n")
}

// LongestOutput is where a command is taken for one that never stops printing. It is far above the largest value, so that an output
// which is only too large can be kept.
const LongestOutput = 16 << 20

// output collects a standard output up to LongestOutput.
type output struct {
	data     []byte
	tooLarge bool
	overflow func(error) // stops the command
	log      io.Writer
}

func (o *output) Write(p []byte) (int, error) {
	if o.log != nil {
		_, _ = o.log.Write(p) // a command must not fail because of its log
	}
	o.tooLarge = o.tooLarge || len(o.data)+len(p) > LongestOutput
	if o.tooLarge {
		o.overflow(ErrTooLong)
	} else {
		o.data = append(o.data, p...)
	}
	return len(p), nil
}

// longestLine is where a line of standard error is broken for the worker's user.
const longestLine = 8 << 10

// lineWriter splits a stream into lines that are safe to show. It passes on many at a time, because a system call
// for each would hold up a command that prints much.
type lineWriter struct {
	show  func(lines []byte) // gets whole lines, each with its newline; nil discards the stream
	line  []byte             // the unfinished line
	ready []byte             // the finished lines that show has yet to get
}

func (w *lineWriter) Write(p []byte) (int, error) {
	if w.show == nil {
		return len(p), nil
	}
	for _, c := range p {
		if c == '\n' || c == '\r' {
			w.endLine()
			continue
		}
		// Break a long line at the start of a character, or anywhere if invalid UTF-8 offers no such place.
		if len(w.line) >= longestLine && (utf8.RuneStart(c) || len(w.line) >= longestLine+utf8.UTFMax) {
			w.endLine()
		}
		w.line = append(w.line, c)
	}
	w.showReady()
	return len(p), nil
}

func (w *lineWriter) endLine() {
	before := len(w.ready)
	w.ready = appendLine(w.ready, w.line)
	w.line = w.line[:0]
	if len(w.ready) > before {
		w.ready = append(w.ready, '\n')
	}
	if len(w.ready) >= longestLine {
		w.showReady()
	}
}

func (w *lineWriter) showReady() {
	if len(w.ready) > 0 {
		w.show(w.ready)
		w.ready = w.ready[:0]
	}
}

// flush shows a last line that has no newline.
func (w *lineWriter) flush() {
	w.endLine()
	w.showReady()
}

// appendLine appends a line in a form that is safe to show. It overwrites the line.
func appendLine(to, line []byte) []byte {
	for line = bytes.TrimRightFunc(dropTerminalCodes(line), unicode.IsSpace); ; {
		tab := bytes.IndexByte(line, '\t')
		if tab < 0 {
			return render.AppendSafe(to, line)
		}
		to = render.AppendSafe(to, line[:tab])
		to = append(to, "    "...)
		line = line[tab+1:]
	}
}

// dropTerminalCodes removes, in place, the escape sequences with which programs set colors and move the cursor.
func dropTerminalCodes(line []byte) []byte {
	const start = "\x1b["
	for kept := line[:0]; ; {
		before, code, found := bytes.Cut(line, []byte(start))
		kept = append(kept, before...)
		if !found {
			return kept
		}
		// A sequence has parameter bytes (0 to ?), then intermediate bytes (space to /), and then one final byte (@ to ~).
		rest := bytes.TrimLeftFunc(code, func(c rune) bool { return '0' <= c && c <= '?' })
		rest = bytes.TrimLeftFunc(rest, func(c rune) bool { return ' ' <= c && c <= '/' })
		if len(rest) > 0 && '@' <= rest[0] && rest[0] <= '~' {
			line = rest[1:]
		} else {
			kept = append(kept, start...) // it is no whole sequence, so it stays
			line = code
		}
	}
}
