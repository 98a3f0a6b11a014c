package backlog

import (
	"cmp"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/render"
)

// rowStream prints a long list row by row.
type rowStream struct {
	out   *render.Printer
	table render.Table
	live  bool // the list has no end, so each row is printed at once and by itself

	list  *spool.List // takes the rows of a JSON or YAML document
	bytes int         // of the cells in table
}

func (a *app) newRowStream(columns ...string) *rowStream {
	return &rowStream{out: a.console.Out, table: render.Table{Columns: render.Cols(columns...)}}
}

func (s *rowStream) isDocument() bool {
	return !s.live && (s.out.Form == render.FormJSON || s.out.Form == render.FormYAML)
}

// begin must be called before the first row. JSON and YAML print one document, which is the summary with the
// list as one more member.
func (s *rowStream) begin(summary render.Object, member string) error {
	if !s.isDocument() {
		return nil
	}
	document := spool.Document{Printer: s.out}
	s.list = document.List(member, s.out.Out)
	return document.Begin(summary)
}

func (s *rowStream) add(o render.Object, name string, cells ...string) error {
	const alignedRows = 1000 // a table's columns are measured over this many rows at a time
	const alignedBytes = 16 << 20
	switch {
	case s.isDocument():
		return s.list.Add(o)
	case s.out.Machine():
		return s.out.Stream(o, name, nil, nil)
	}
	for _, cell := range cells {
		s.bytes += len(cell)
	}
	s.table.Row(cells...)
	if len(s.table.Rows) < alignedRows && s.bytes < alignedBytes && !s.live {
		return nil
	}
	return s.flush()
}

func (s *rowStream) flush() error {
	rows := s.table.Rows
	s.table.Rows, s.bytes = nil, 0
	if len(rows) == 0 {
		return nil
	}
	return s.out.StreamRows(s.table.Columns, rows)
}

// end prints what is left.
func (s *rowStream) end() error {
	if s.isDocument() {
		return cmp.Or(s.list.End(), spool.Document{Printer: s.out}.End())
	}
	return s.flush()
}
