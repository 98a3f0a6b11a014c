package joblog

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

// These bound the memory. What is larger passes as ordinary output.
const maxRows, maxRowBytes = 100, 4 << 10

var windowsNewline = []byte("\r\n") // constant: shared, so that such lines make no garbage

// RedrawFilter passes output on unchanged until the cursor moves back. It then holds the rows that may be drawn again.
type RedrawFilter struct {
	rows  [][]byte // the rows that are held, from the top; nil while output passes straight on
	row   int      // the index of the row that has the cursor
	lines int      // how many lines have ended since the cursor last moved up
	back  bool     // the next text replaces its row
	cut   []byte   // the start of an escape sequence whose rest has not come yet
}

// LastDrawn returns a text with only the last state of each row.
func LastDrawn(text string) string {
	var f RedrawFilter
	var out []byte
	f.Write([]byte(text), func(p []byte) { out = append(out, p...) })
	return string(append(out, f.Flush()...))
}

// holds tells whether any output waits for Flush.
func (f *RedrawFilter) holds() bool { return len(f.rows)+len(f.cut) > 0 }

// Flush returns the rows as they stand, and forgets them.
func (f *RedrawFilter) Flush() []byte {
	held := append(bytes.Join(f.rows, []byte("\n")), f.cut...)
	*f = RedrawFilter{back: f.back, lines: f.lines}
	return held
}

// Write calls emit with the output that is final.
func (f *RedrawFilter) Write(p []byte, emit func([]byte)) {
	if len(f.cut) > 0 {
		p, f.cut = append(f.cut, p...), nil
	}
	// Each round takes the first n bytes, which are either text or one control code.
	for n := 0; len(p) > 0; p = p[n:] {
		stops := "\r\b\x1b"
		if f.back || f.rows != nil {
			stops = "\r\b\x1b\n"
		}
		if n = bytes.IndexAny(p, stops); n < 0 {
			n = len(p)
		}
		if n > 0 { // p begins with text
			visible := len(bytes.TrimSpace(p[:n])) > 0
			f.print(p[:n], visible, emit)
			continue
		}
		n = controlLength(p)
		if n > len(p) {
			// The end of this escape sequence has not come yet, so its start is kept for the next write.
			f.cut = slices.Clone(p)
			return
		}
		f.obey(p[:n], emit)
	}
}

// controlLength measures the control character or escape sequence that p begins with. If p ends within it, the length exceeds len(p).
func controlLength(p []byte) int {
	if p[0] != '\x1b' {
		return 1
	}
	// ESC 7 and ESC 8 save and restore the cursor. An ESC at the end of p needs at least one more byte too.
	if len(p) == 1 || p[1] == '7' || p[1] == '8' {
		return 2
	}
	// Expect ESC [, parameters and a final byte, whose index is n. In any other sequence the ESC counts alone.
	n := len(p) - len(bytes.TrimLeft(p[2:], "0123456789:;<=>?"))
	badFinalByte := n < len(p) && p[n] < '@'
	if p[1] != '[' || n > 32 || badFinalByte {
		return 1
	}
	return n + 1
}

func (f *RedrawFilter) print(text []byte, visible bool, emit func([]byte)) {
	switch {
	case f.back && !visible: // a bar that is erased keeps its last state
		return
	case f.back:
		// The text replaces its row. An earlier state of the row may have been passed on already, and cannot be taken back.
		// So the new state begins with a carriage return, which tells a reader such as attemptinfo.PlainText to drop the earlier one.
		f.up(0)
		f.rows[f.row] = append(f.rows[f.row][:0], '\r')
		f.back = false
	case f.rows == nil: // nothing is being redrawn, so the text is final
		f.lines += bytes.Count(text, []byte("\n"))
		emit(text)
		return
	}
	f.rows[f.row] = append(f.rows[f.row], text...)
	if len(f.rows[f.row]) > maxRowBytes {
		emit(f.Flush())
	}
}

// obey moves the cursor as a terminal would for one control character or ANSI escape sequence.
func (f *RedrawFilter) obey(code []byte, emit func([]byte)) {
	// n is the number in the escape sequence, such as 3 in ESC [ 3 A. The last byte says what to do.
	n := 0
	for _, digit := range bytes.Trim(code, "\x1b[ABEF") {
		n = min(10*n+int(digit-'0'), maxRows)
	}
	n = max(n, 1)
	switch code[len(code)-1] {
	case '\n':
		f.newline(emit)
	// These codes move the cursor back within the row, or to a saved position.
	case '\r', 'G', 'D', 'u', '8':
		f.back = true
	case '\b':
		f.up(0)
		_, size := utf8.DecodeLastRune(f.rows[f.row])
		f.rows[f.row] = f.rows[f.row][:len(f.rows[f.row])-size]
	case 'H': // to the top of the screen
		n = f.lines
		fallthrough
	// These codes move it up.
	case 'A', 'F':
		f.up(n)
		f.lines = 0
		f.back = true
	// These codes move it down.
	case 'B', 'E':
		f.row = max(0, min(f.row+n, len(f.rows)-1))
		f.back = true
	// Any other code, such as a colour, passes as text that shows nothing.
	default:
		const visible = false
		f.print(code, visible, emit)
	}
}

// up moves the cursor up by n rows. Rows that have already been passed on are added again as empty rows. up(0) only makes sure
// that the cursor's row is held.
func (f *RedrawFilter) up(n int) {
	if f.rows == nil {
		f.rows = [][]byte{nil}
	}
	missing := max(0, min(n-f.row, maxRows-len(f.rows)))
	f.rows = slices.Insert(f.rows, 0, make([][]byte, missing)...)
	f.row = max(0, f.row-n)
}

func (f *RedrawFilter) newline(emit func([]byte)) {
	f.lines++
	// If the cursor is above the last row, it moves down to a row that the next text replaces.
	f.back = f.row < len(f.rows)-1
	switch {
	case f.rows == nil:
		// With no rows held, Write stops at a newline only if the cursor has moved back and no text has followed. That is
		// usually the line ending "\r\n", whose carriage return obey has swallowed, so both are passed on here.
		emit(windowsNewline)
	case f.back:
		f.row++
	// So many lines have ended since the cursor last moved up that nothing seems to be redrawn any more.
	case f.lines > 2*(len(f.rows)-1):
		emit(append(f.Flush(), '\n'))
	default:
		// The held rows scroll: the top one is final.
		emit(append(f.rows[0], '\n'))
		f.rows = append(f.rows[1:], nil)
	}
}
