package board

import (
	"bytes"
	"encoding/json"
	"math"
	"strings"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// How many bytes of a content one answer has (SPEC BB-2).
const (
	contentDefault = 16 << 10
	contentMost    = 256 << 10
)

// ContentQuery asks for what a key says, as text. Lines or bytes narrow it, not both.
type ContentQuery struct {
	Ref              string // a key: what it holds now; a version of one, or of a file (file:f-3@2): that version alone
	FromLine, ToLine uint64 // the first line is 1, the last one named belongs to it; 0: from the first, to the last
	FromByte, ToByte uint64 // the first byte is 0, ToByte is the first one left out; 0: to the end
	LimitBytes       uint32 // 0: 16 KiB; at most 256 KiB
	Itemized         bool   // fill in Content.Items, and end the part where their labels reach 16 KiB
	Sparse           bool   // Entries gets only the newest version and those with a mark
	Headers          bool   // with Sparse, those may leave their values out
}

// Content is a part of what a key says: the bytes From up to To of all Bytes there are. A part
// never begins or ends inside a character.
type Content struct {
	Text     string
	Entries  []*boardpb.Entry // what it is made of, oldest first; none: the key has no value
	Shown    []*boardpb.Entry // those of them that Text shows a part of
	Items    []string         // if asked for: the part of Text that belongs to each of Shown
	From, To uint64
	Wanted   uint64 // where what was asked for ends; above To it was cut
	Bytes    uint64
	Lines    uint64
	Count    int // of the versions that it is made of

	items state.Entries // those versions, unless Entries has the only one

	// The part begins in or behind this version, which begins at this byte. Those before it need not be read again.
	first   int
	firstAt uint64
}

// read is one of the versions, in a message that the caller uses again.
func (c *Content) read(i int, e *boardpb.Entry) *boardpb.Entry {
	if c.items.Len() == 0 {
		return c.Entries[i]
	}
	c.items.Read(i, e)
	return e
}

// ContentOf reads what a key says (SPEC BB-2): a JSON string as the text in it, any other value
// as its JSON, items of an append key with a line break between them. A key without a value is no
// error: its Content has no Entries. It answers bad_key, undeclared_namespace, bad_request for a
// range that is none, and for a named version not_found or compacted.
func ContentOf(b *state.Board, q ContentQuery) (*Content, *boardpb.Result) {
	ref, r := parseRef("key", q.Ref)
	switch {
	case r != nil:
		return nil, r
	case ref.Kind != state.RefKey && ref.Kind != state.RefFile:
		return nil, bad("key", "only keys and files have content; name one, or a version of it")
	case (q.FromLine > 0 || q.ToLine > 0) && (q.FromByte > 0 || q.ToByte > 0):
		return nil, bad("from_byte", "a range is of lines or of bytes, not of both")
	case q.ToLine > 0 && q.ToLine < q.FromLine, q.ToByte > 0 && q.ToByte <= q.FromByte:
		return nil, bad("range", "the range ends before it begins")
	}
	c := &Content{}
	if r = c.find(b, ref, q); r != nil || c.Count == 0 {
		return c, r
	}
	from, to := c.measure(q)
	if q.FromLine > max(c.Lines, 1) || q.FromByte > c.Bytes {
		out := bad("range", "%s has %d lines and %d bytes: the range begins behind its end", q.Ref, c.Lines, c.Bytes)
		out.Got, out.Limit = max(q.FromLine, q.FromByte), c.Bytes
		if q.FromLine > 0 {
			out.Limit = c.Lines
		}
		return nil, out
	}
	limit := uint64(contentDefault)
	if q.LimitBytes > 0 {
		limit = min(uint64(q.LimitBytes), contentMost)
	}
	c.take(from, to, max(limit, utf8.UTFMax))
	if q.Itemized && c.Count > 1 {
		c.itemize()
	}
	return c, nil
}

// labelBytes is about what an item's label takes for its time, its version and the fixed words.
const labelBytes = 64

// itemize splits Text by item. Labels can be far longer than their items, so they have a budget of their own.
func (c *Content) itemize() {
	c.Shown = nil
	start, labels := c.firstAt, 0
	for i := c.first; i < c.Count; i++ {
		e := c.read(i, new(boardpb.Entry))
		end := start + uint64(len(textOf(e.Value)))
		from, to := max(start, c.From), min(end, c.To)
		// An empty item belongs to the part that has the line break after it, or else to the last part.
		if from < to || start == end && from == to && (to < c.To || c.To == c.Wanted) {
			if labels >= contentDefault && from < c.To {
				c.Text, c.To = c.Text[:from-c.From], from
				return
			}
			labels += labelBytes + len(e.Key) + len(e.Author) + len(e.Source) + len(e.Summary)
			c.Shown, c.Items = append(c.Shown, e), append(c.Items, c.Text[from-c.From:to-c.From])
		}
		if start = end + 1; start > c.To {
			return
		}
	}
}

// find looks up what a content is made of.
func (c *Content) find(b *state.Board, ref state.Ref, q ContentQuery) *boardpb.Result {
	if ref.Number > 0 || ref.Kind == state.RefFile {
		e, r := entryOf(b, ref)
		if r != nil {
			return r
		}
		if e.Erased {
			return Erased(e)
		}
		if f, _ := b.FileByRef(ref); ref.Kind == state.RefFile {
			e.Value, _ = json.Marshal(f.Text) // a copy: files are records without a value
		}
		c.Entries, c.Count = []*boardpb.Entry{e}, 1
		return nil
	}
	space, r := readSpace(b, ref.Key)
	if r != nil {
		return r
	}
	c.items = b.Key(ref.Key).Items(space)
	c.Count = c.items.Len()
	if c.Count == 1 {
		c.Entries, c.items = []*boardpb.Entry{c.items.At(0)}, state.Entries{}
		return nil
	}
	header := new(boardpb.Entry)
	for i := range c.Count {
		switch isNewest := i == c.Count-1; {
		case !q.Sparse:
			c.Entries = append(c.Entries, c.items.At(i))
		case isNewest || b.Invalidations() > 0:
			if c.items.ReadHeader(i, header); isNewest || b.Mark(header) != nil {
				if !q.Headers {
					c.items.Read(i, header)
				}
				c.Entries, header = append(c.Entries, header), new(boardpb.Entry)
			}
		}
	}
	return nil
}

// each calls fn with every piece from the first version up to a byte, where it begins and whose it is: the
// texts, and the line breaks between them. A piece is part of what is stored: it is not changed.
func (c *Content) each(end uint64, fn func(at uint64, piece []byte, entry int)) {
	at, lineBreak := c.firstAt, []byte{'\n'}
	var scratch boardpb.Entry
	for i, first := c.first, c.first; i < c.Count && at < end; i++ {
		e := c.read(i, &scratch)
		if i > first {
			fn(at, lineBreak, i-1)
			at++
		}
		piece := textOf(e.Value)
		fn(at, piece, i)
		at += uint64(len(piece))
	}
}

// measure counts bytes and lines, and says which bytes were asked for.
func (c *Content) measure(q ContentQuery) (from, to uint64) {
	from, to = q.FromByte, q.ToByte
	line, last := uint64(1), byte(0) // the line that the next byte is of; the last byte
	c.each(math.MaxUint64, func(at uint64, piece []byte, entry int) {
		if isBefore := line < q.FromLine || at <= from; isBefore && entry > c.first {
			c.first, c.firstAt = entry, at
		}
		c.Bytes = at + uint64(len(piece))
		for i := bytes.IndexByte(piece, '\n'); i >= 0; {
			if line == q.ToLine {
				to = at + uint64(i)
			}
			if line++; line == q.FromLine {
				from = at + uint64(i) + 1
			}
			next := bytes.IndexByte(piece[i+1:], '\n')
			if next < 0 {
				break
			}
			i += 1 + next
		}
		if len(piece) > 0 {
			last = piece[len(piece)-1]
		}
	})
	if c.Lines = line; c.Bytes == 0 || last == '\n' {
		c.Lines--
	}
	if to == 0 && q.ToLine == 0 || to > c.Bytes || q.ToLine >= line {
		to = c.Bytes
	}
	return from, to
}

// take copies what was asked for, at most limit bytes of it.
func (c *Content) take(from, to, limit uint64) {
	c.Wanted = to
	end := min(to, from+limit)
	var out strings.Builder
	first, last := c.Count, 0
	c.each(end, func(at uint64, piece []byte, entry int) {
		lo, hi := max(from, at), min(end, at+uint64(len(piece)))
		if lo < hi {
			out.Write(piece[lo-at : hi-at])
			first, last = min(first, entry), entry+1
		}
	})
	for i := first; i < last; i++ {
		c.Shown = append(c.Shown, c.read(i, new(boardpb.Entry)))
	}
	text := out.String()
	for len(text) > 0 && !utf8.RuneStart(text[0]) {
		text, from = text[1:], from+1
	}
	for i := len(text) - 1; i >= 0 && i > len(text)-utf8.UTFMax; i-- {
		if utf8.RuneStart(text[i]) {
			if !utf8.FullRuneInString(text[i:]) {
				text = text[:i]
			}
			break
		}
	}
	c.Text, c.From, c.To = text, from, from+uint64(len(text))
	if end == to { // the part of a character at the end was asked for and is not there to give
		c.Wanted = c.To
	}
}

// textOf is what a JSON document says to a reader of text: a string its text, anything else itself.
func textOf(value []byte) []byte {
	trimmed := bytes.Trim(value, " \t\r\n")
	if len(trimmed) < 2 || trimmed[0] != '"' {
		return value
	}
	if bytes.IndexByte(trimmed, '\\') < 0 {
		return trimmed[1 : len(trimmed)-1]
	}
	var text string
	if json.Unmarshal(trimmed, &text) != nil { // was checked when it was written
		return value
	}
	return []byte(text)
}
