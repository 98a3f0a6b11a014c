package backlogfile

import (
	"errors"
	"io"

	"raftboard/cmd/raftboard/internal/spool"
)

// errLongRow is a constant: what a parser reads in place of more text than a row may take.
var errLongRow = errors.New("the row is too long")

// rowLimiter feeds a parser with a text. A parser keeps a whole row in memory, so it gets no more than the largest row at a time.
type rowLimiter struct {
	text      *spool.Spool
	at, limit int64
	rowBytes  int
}

func (r *reader) limitRows(text *spool.Spool, from int64) *rowLimiter {
	l := &rowLimiter{text: text, at: from, rowBytes: r.limits.rowBytes}
	l.rowBegins(from)
	return l
}

// rowBegins says that the parser is done with the text before an offset.
func (l *rowLimiter) rowBegins(offset int64) {
	l.limit = offset + int64(l.rowBytes) + 1 // a parser needs one more byte to see that the row has ended
}

func (l *rowLimiter) Read(into []byte) (int, error) {
	if l.at >= l.text.Size() {
		return 0, io.EOF
	}
	if l.at >= l.limit {
		return 0, errLongRow
	}
	n, err := l.text.ReadAt(into[:min(int64(len(into)), l.limit-l.at, l.text.Size()-l.at)], l.at)
	l.at += int64(n)
	if err != nil {
		return n, diskError(err)
	}
	return n, nil
}

func (r *reader) rowTooLong(line int) error {
	return errorAt(line, "put each row on a line of its own, and post a reference to data that is too large for an item",
		"the row takes more than %d bytes", r.limits.rowBytes)
}
