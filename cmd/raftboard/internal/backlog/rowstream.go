package backlog

import (
	"bytes"
	"slices"

	"raftboard/cmd/raftboard/render"
)

// rowStream prints a long list row by row. Only -o yaml keeps the whole list in memory.
type rowStream struct {
	out   *render.Printer
	table render.Table
	live  bool // the list has no end, so each row is printed at once and by itself

	summary render.Object
	member  string
	objects []render.Object
	rows    int
	bytes   int // of the cells in table
}

func (a *app) newRowStream(columns ...string) *rowStream {
	return &rowStream{out: a.console.Out, table: render.Table{Columns: render.Cols(columns...)}}
}

func (s *rowStream) isDocument() bool {
	return !s.live && (s.out.Form == render.FormJSON || s.out.Form == render.FormYAML)
}

// begin must precede the rows of a document, which is the summary with the list as one more member.
func (s *rowStream) begin(summary render.Object, member string) error {
	if s.summary, s.member = summary, member; s.out.Form != render.FormJSON {
		return nil
	}
	return s.write(bytes.TrimSuffix(render.AppendJSON(nil, s.document(), false), []byte("]}")))
}

func (s *rowStream) document() render.Object {
	return append(slices.Clip(s.summary), render.Field{Name: s.member, Value: s.objects})
}

func (s *rowStream) write(text []byte) error {
	_, err := render.Document(s.out.Out, s.out.Terminal).Write(text)
	return err
}

func (s *rowStream) add(o render.Object, name string, cells ...string) error {
	const alignedRows = 1000 // a table's columns are measured over this many rows at a time
	const alignedBytes = 16 << 20
	switch s.rows++; {
	case s.isDocument() && s.out.Form == render.FormJSON:
		var comma []byte
		if s.rows > 1 {
			comma = []byte(",")
		}
		return s.write(render.AppendJSON(comma, o, false))
	case s.isDocument():
		s.objects = append(s.objects, o)
		return nil
	case s.out.Machine():
		return s.out.Stream(o, name, nil, nil)
	}
	for _, cell := range cells {
		s.bytes += len(cell)
	}
	if s.table.Row(cells...); len(s.table.Rows) < alignedRows && s.bytes < alignedBytes && !s.live {
		return nil
	}
	return s.flush()
}

func (s *rowStream) flush() error {
	rows := s.table.Rows
	if s.table.Rows, s.bytes = nil, 0; len(rows) == 0 {
		return nil
	}
	return s.out.StreamRows(s.table.Columns, rows)
}

// end prints what is left.
func (s *rowStream) end() error {
	switch s.out.Form {
	case render.FormJSON:
		return s.write([]byte("]}\n"))
	case render.FormYAML:
		return s.out.Print(render.View{Object: s.document()})
	}
	return s.flush()
}
