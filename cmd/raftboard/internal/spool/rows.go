package spool

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"slices"

	"raftboard/cmd/raftboard/render"
)

// heldBytes is how much of a listing stays in memory.
const heldBytes = 4 << 20

// alignedRows is how many rows of a table are measured together.
const alignedRows = 1000

// Rows prints a listing of any length, in any form but CSV. Call Add for each row, and then End. Always call Close.
//
// The rows of JSON and YAML wait in a Spool until End, so that a listing that fails leaves no partial document.
type Rows struct {
	// Table has the columns, and the text for a listing without rows. Its rows are those that have not been printed yet.
	Table render.Table
	// Live is for a listing without an end. Each row is then printed at once, and is a document by itself.
	Live bool

	printer    render.Printer
	buffer     *bufio.Writer
	member     string
	text       Spool
	list       *List // writes to text
	count      int
	tableBytes int
}

// NewRows begins a listing. member is the name of the list in JSON and YAML.
func NewRows(out *render.Printer, member string, noDisk func(cause error), columns ...string) *Rows {
	r := &Rows{Table: render.Table{Columns: render.Cols(columns...)}, printer: *out, buffer: bufio.NewWriterSize(out.Out, pageBytes),
		member: member, text: Spool{Memory: heldBytes, NoDisk: noDisk}}
	r.printer.Out = r.buffer
	r.list = Document{&r.printer}.List(member, &r.text)
	return r
}

// Machine tells whether Add uses a row's object and name, and not its cells.
func (r *Rows) Machine() bool { return r.printer.Machine() }

// Count is the number of rows so far.
func (r *Rows) Count() int { return r.count }

func (r *Rows) isDocument() bool {
	return !r.Live && (r.printer.Form == render.FormJSON || r.printer.Form == render.FormYAML)
}

// Add takes a row whose cells are plain text.
func (r *Rows) Add(object render.Object, name string, texts ...string) error {
	cells := make([]render.Cell, len(texts))
	for i, text := range texts {
		cells[i].Text = text
	}
	return r.AddCells(object, name, cells)
}

// AddCells takes a row.
func (r *Rows) AddCells(object render.Object, name string, cells []render.Cell) (err error) {
	r.count++
	switch {
	case r.isDocument():
		return r.list.Add(object)
	case r.Machine():
		err = r.printer.Stream(object, name, nil, nil)
	default:
		r.Table.Rows = append(r.Table.Rows, cells)
		for _, cell := range cells {
			r.tableBytes += len(cell.Text)
		}
	}
	isDue := r.Live || r.count%alignedRows == 0 || r.tableBytes >= heldBytes
	if err != nil || !isDue {
		return err
	}
	return r.flush()
}

func (r *Rows) flush() (err error) {
	if len(r.Table.Rows) > 0 {
		err = r.printer.StreamRows(r.Table.Columns, r.Table.Rows)
	}
	r.Table.Rows, r.tableBytes = nil, 0
	return cmp.Or(err, r.buffer.Flush())
}

// End prints what is left. whole is the document of JSON and YAML, in which the rows take the place of the list's member.
// That member must not be the first.
func (r *Rows) End(whole render.Object) (err error) {
	switch {
	case r.isDocument():
		err = r.printDocument(whole)
	case r.count == 0 && !r.Machine() && r.Table.Empty != "":
		err = r.printer.Print(render.View{Text: r.Table.Empty})
	}
	return cmp.Or(err, r.flush())
}

func (r *Rows) printDocument(whole render.Object) error {
	document := Document{&r.printer}
	at := slices.IndexFunc(whole, func(f render.Field) bool { return f.Name == r.member })
	if err := cmp.Or(r.list.End(), document.Begin(whole[:at])); err != nil {
		return err
	}
	if _, err := io.Copy(r.buffer, r.text.Reader()); err != nil {
		return err
	}
	switch rest := whole[at+1:]; {
	case len(rest) == 0:
		return document.End()
	case document.isYAML():
		return r.printer.Print(render.View{Object: rest})
	default:
		members := bytes.TrimPrefix(render.AppendJSON(nil, rest, false), []byte("{"))
		return document.write(r.buffer, slices.Concat([]byte(","), members, []byte("\n")))
	}
}

// Close frees the temporary file. After a failure, it also completes the last line that was begun.
func (r *Rows) Close() {
	_ = r.buffer.Flush() // End has reported any failure that matters
	r.text.Close()
}
