package backlogfile

import (
	"bytes"
	"errors"
	"io"
	"strconv"

	"encoding/json/jsontext"

	"raftboard/cmd/raftboard/internal/userfile"
)

const jsonHint = "correct the JSON, or name another format with --format"

// jsonStream is a parser that has begun at some offset of a text. Its errors name their line.
type jsonStream struct {
	*jsonText
	start   int64
	limiter *rowLimiter
	parser  *jsontext.Decoder
}

// open begins a stream that will read about so many bytes.
func (j *jsonText) open(start, size int64) *jsonStream {
	limiter := j.r.limitRows(j.text, start)
	in := buffered(limiter, size)
	// The board's own check refuses repeated names and broken characters in a row, with the words that it has on every face.
	parser := jsontext.NewDecoder(in, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return &jsonStream{jsonText: j, start: start, limiter: limiter, parser: parser}
}

// end is the offset behind what was read last.
func (s *jsonStream) end() int64 { return s.start + s.parser.InputOffset() }

// peek returns the kind of the next token and its offset. The kind is 0 if the next read will fail, or the text has ended.
func (s *jsonStream) peek() (jsontext.Kind, int64) {
	s.limiter.rowBegins(s.end())
	kind := s.parser.PeekKind()
	unread := s.parser.UnreadBuffer()
	start := s.end() + int64(len(unread)-len(bytes.TrimLeft(unread, " \t\r\n,:")))
	s.limiter.rowBegins(start)
	return kind, start
}

// value reads the next value, which is valid until the next read. After the last one of the text, it returns io.EOF.
func (s *jsonStream) value() (_ jsonValue, start int64, _ error) {
	_, start = s.peek()
	value, err := s.parser.ReadValue()
	return jsonValue(value), start, s.explain(err, start)
}

func (s *jsonStream) token() (jsontext.Token, error) {
	_, start := s.peek()
	token, err := s.parser.ReadToken()
	return token, s.explain(err, start)
}

// skip moves past the next value, which may be far larger than a row.
func (s *jsonStream) skip() error {
	for depth := s.parser.StackDepth(); ; {
		if _, err := s.token(); err != nil || s.parser.StackDepth() == depth {
			return err
		}
	}
}

// eachPart moves through the object or array that comes next. It calls take with the name or the index of each value,
// and take must move past that value.
func (s *jsonStream) eachPart(take func(name string) error) error {
	opening, err := s.token()
	isObject := opening.Kind() == '{'
	for index := 0; err == nil; index++ {
		name := strconv.Itoa(index)
		if kind, _ := s.peek(); kind == '}' || kind == ']' {
			_, err = s.token()
			break
		}
		if isObject {
			token, err := s.token()
			if err != nil {
				return err
			}
			name = token.String()
		}
		err = take(name)
	}
	return err
}

// members moves past the next value, and returns the names and the offsets of its parts.
func (s *jsonStream) members() (names []string, starts []int64, err error) {
	if kind, _ := s.peek(); kind != '{' && kind != '[' {
		return nil, nil, s.skip()
	}
	err = s.eachPart(func(name string) error {
		_, start := s.peek()
		names, starts = append(names, name), append(starts, start)
		return s.skip()
	})
	return names, starts, err
}

// explain words a parser's error in the value that begins at an offset.
func (s *jsonStream) explain(err error, start int64) error {
	if err == nil || err == io.EOF {
		return err
	}
	if errors.Is(err, errLongRow) {
		return errorAt(s.lineOf(start), "if the rows are an array inside this value, name its field with --rows-from; otherwise post a reference to the data",
			"the JSON value takes more than %d bytes", s.r.limits.rowBytes)
	}
	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	if !isSyntax {
		return err
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errorAt(s.lineOf(min(start, s.text.Size()-1)), "close the value, or "+damagedHint,
			"the text is not valid JSON: it ends inside a value, so the file may be cut off")
	}
	at := s.start + syntax.ByteOffset
	line := s.lineOf(at)
	if what, fix := s.mistakeAt(at); what != "" {
		return errorAt(line, fix, "the text is not valid JSON: it has %s", what)
	}
	// A missing brace shows only in the next row, so the error names the line where the value began.
	if first := s.lineOf(start); first < line {
		return errorAt(first, jsonHint, "the text is not valid JSON: the value that begins here has in line %d an %v", line, syntax.Err)
	}
	return errorAt(line, jsonHint, "the text is not valid JSON: %v", syntax.Err)
}

// mistakeAt names a common slip at an offset, or returns "".
func (s *jsonStream) mistakeAt(at int64) (what, fix string) {
	const reach = 200
	from := max(0, at-reach)
	around, err := s.text.Record(from, min(at+reach, s.text.Size()))
	if err != nil {
		return "", ""
	}
	rest := around[at-from:]
	// The parser stops at a trailing comma, where Mistake expects the bracket behind it. The brace tells Mistake that this is no prose.
	if after, hasComma := bytes.CutPrefix(rest, []byte(",")); hasComma {
		rest = bytes.TrimSpace(after)
		around = append(bytes.Clone(around[:at-from+1]), rest...)
	}
	what, fix, _ = userfile.Mistake("{"+string(around), 1+len(around)-len(rest))
	return what, fix
}
