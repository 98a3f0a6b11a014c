package backlogfile

import (
	"io"
	"iter"
	"strings"

	"raftboard/cmd/raftboard/internal/spool"
)

// window reads a text that may be too large for memory, from a spool that may be on disk. A parser looks at
// the view, which is the next stretch of the text, and skips what it has consumed. A copy of a window keeps
// its own position.
type window struct {
	r       *reader
	source  *spool.Spool
	at, end int64  // the offsets of the text that is left
	loaded  string // the text from at onwards, as far as it is in memory
}

func (r *reader) windowOn(source *spool.Spool) window {
	return window{r: r, source: source, end: source.Size()}
}

func (w *window) more() bool { return w.at < w.end }

// view returns the start of the remaining text, up to the most bytes that a row may take. A caller that keeps
// a part of it must copy that part, or the whole view stays in memory.
func (w *window) view() string {
	reach := int64(w.r.limits.rowBytes)
	n := min(w.end-w.at, reach)
	if int64(len(w.loaded)) < n {
		// Dropping the old text first lets its memory be freed while the next stretch is read.
		w.loaded = ""
		w.loaded = w.slice(w.at, w.at+reach*3/2)
	}
	return w.loaded[:n]
}

// seesEnd tells whether the view is all that is left.
func (w *window) seesEnd() bool { return w.end-w.at <= int64(w.r.limits.rowBytes) }

func (w *window) skip(n int) {
	w.at += int64(n)
	w.loaded = w.loaded[min(n, len(w.loaded)):]
}

// slice reads the text between two offsets. If the disk fails, it pads the text with spaces and records the failure, which this
// package's function Read returns in the end.
func (w *window) slice(from, to int64) string {
	var text strings.Builder
	n := min(to, w.end) - from
	text.Grow(int(n))
	if copied, err := io.CopyN(&text, io.NewSectionReader(w.source, from, n), n); err != nil {
		w.r.diskErr = err
		text.WriteString(strings.Repeat(" ", int(n-copied)))
	}
	return text.String()
}

// tail returns the last few bytes.
func (w *window) tail() string { return w.slice(max(w.at, w.end-4096), w.end) }

// trimEnd drops the characters at the end for which drop is true.
func (w *window) trimEnd(drop func(rune) bool) {
	for {
		tail := w.tail()
		dropped := len(tail) - len(strings.TrimRightFunc(tail, drop))
		if dropped == 0 {
			return
		}
		w.end -= int64(dropped)
	}
}

// lines yields each line without its line break, and whether the line is whole. Of a line that is longer than a row may be, it yields
// only the start, with false.
func (w window) lines() iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for w.more() {
			line, _, ended := strings.Cut(w.view(), "\n")
			if !yield(line, ended || w.seesEnd()) {
				return
			}
			w.skip(len(line) + 1)
		}
	}
}

func (r *reader) rowTooLong(line int) error {
	return errorAt(line, "put each row on a line of its own, and post a reference to data that is too large for an item",
		"the row takes more than %d bytes", r.limits.rowBytes)
}
