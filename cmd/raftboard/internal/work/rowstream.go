package work

import "raftboard/cmd/raftboard/render"

// rowStream prints a long list as it arrives. Only -o json and -o yaml, which are one document,
// keep the whole list in memory.
type rowStream struct {
	out     *render.Printer
	table   render.Table
	objects []render.Object
}

func (a *app) newRowStream(columns ...string) *rowStream {
	return &rowStream{out: a.console.Out, table: render.Table{Columns: render.Cols(columns...)}}
}

func (s *rowStream) isDocument() bool {
	return s.out.Form == render.FormJSON || s.out.Form == render.FormYAML
}

func (s *rowStream) add(o render.Object, name string, cells ...string) error {
	const alignedRows = 1000 // a table's columns are measured over this many rows at a time
	switch {
	case s.isDocument():
		s.objects = append(s.objects, o)
		return nil
	case s.out.Machine():
		return s.out.Stream(o, name, nil, nil)
	}
	if s.table.Row(cells...); len(s.table.Rows) < alignedRows {
		return nil
	}
	return s.flush()
}

func (s *rowStream) flush() error {
	rows := s.table.Rows
	if s.table.Rows = nil; len(rows) == 0 {
		return nil
	}
	return s.out.StreamRows(s.table.Columns, rows)
}

// end prints what is left. A document is the summary, with the list as one more member.
func (s *rowStream) end(summary render.Object, member string) error {
	if !s.isDocument() {
		return s.flush()
	}
	summary.Add(member, s.objects)
	return s.out.Print(render.View{Object: summary})
}
