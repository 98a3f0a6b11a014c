package backlogfile

import (
	"bufio"
	"errors"
	"io"
	"strings"

	"raftboard/cmd/raftboard/internal/spool"
)

// place is the start of a line.
type place struct {
	offset int64
	line   int
}

// lineReader reads a text line by line.
type lineReader struct {
	r       *reader
	limiter *rowLimiter
	in      *bufio.Reader
	place   // of the line that next returns
}

func (r *reader) linesOf(text *spool.Spool, from place) *lineReader {
	limiter := r.limitRows(text, from.offset)
	return &lineReader{r: r, limiter: limiter, in: buffered(limiter, text.Size()), place: from}
}

// next returns a line without its end, and its number. After the last, it returns io.EOF.
func (l *lineReader) next() (text string, line int, err error) {
	text, err = l.in.ReadString('\n')
	if errors.Is(err, errLongRow) {
		return "", l.line, l.r.rowTooLong(l.line)
	} else if err != nil && (err != io.EOF || text == "") {
		return "", l.line, err
	}
	l.offset += int64(len(text))
	l.line++
	l.limiter.rowBegins(l.offset)
	return strings.TrimSuffix(text, "\n"), l.line - 1, nil
}

// nextFilled is next for the lines that are not blank.
func (l *lineReader) nextFilled() (text string, line int, err error) {
	for err == nil && strings.TrimSpace(text) == "" {
		text, line, err = l.next()
	}
	return text, line, err
}

// readLines reads plain lines. A line becomes a JSON string.
func (r *reader) readLines(text *spool.Spool) error {
	if err := r.locate(1, []string{lineColumn}); err != nil {
		return err
	}
	var value []byte
	for lines, padded := r.linesOf(text, place{line: 1}), false; ; {
		line, number, err := lines.next()
		if err != nil {
			return unlessEOF(err)
		}
		line = strings.TrimPrefix(line, byteOrderMark) // files that were joined with cat have one each
		if strings.TrimSpace(line) == "" {
			continue
		}
		// The white space is kept, because the line may be the name of a file that has it.
		if !padded && line != strings.TrimSpace(line) {
			padded = true
			r.note("line %d starts or ends with white space, which stays in the value", number)
		}
		value = appendString(value[:0], line)
		if err := r.add(number, value, []string{line}); err != nil {
			return err
		}
	}
}

func unlessEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}
