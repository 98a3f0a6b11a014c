package spool

import (
	"bytes"
	"io"

	"raftboard/cmd/raftboard/render"
)

// Document prints an object whose last members are long lists, without holding them in memory. Call Begin, then Add and
// End on each List, and then End. A list without a name is the whole document, and needs neither the Document's Begin
// nor its End.
type Document struct{ Printer *render.Printer }

func (d Document) isYAML() bool { return d.Printer.Form == render.FormYAML }

func (d Document) write(to io.Writer, text []byte) error {
	_, err := render.Document(to, d.Printer.Terminal).Write(text)
	return err
}

// Begin prints the members in front of the lists. There must be at least one.
func (d Document) Begin(head render.Object) error {
	if d.isYAML() {
		return d.Printer.Print(render.View{Object: head})
	}
	return d.write(d.Printer.Out, bytes.TrimSuffix(render.AppendJSON(nil, head, false), []byte("}")))
}

// End follows the last list.
func (d Document) End() error {
	if d.isYAML() {
		return nil
	}
	return d.write(d.Printer.Out, []byte("}\n"))
}

// List starts a list. Its text goes to the given writer: the printer's output, or a buffer that holds it until the
// earlier lists have ended.
func (d Document) List(name string, to io.Writer) *List {
	return &List{document: d, name: name, to: to}
}

// List is one list of a Document.
type List struct {
	document Document
	name     string
	to       io.Writer
	begun    bool
}

// Add writes a row.
func (l *List) Add(row render.Object) error {
	defer func() { l.begun = true }()
	switch {
	case l.document.isYAML():
		return l.writeYAML([]render.Object{row})
	case l.begun:
		return l.document.write(l.to, render.AppendJSON([]byte(","), row, false))
	}
	return l.document.write(l.to, render.AppendJSON(l.openingJSON(), row, false))
}

// End follows the last row.
func (l *List) End() error {
	var text []byte
	switch {
	case l.document.isYAML() && l.begun:
		return nil
	case l.document.isYAML():
		return l.writeYAML([]render.Object{})
	case !l.begun:
		text = l.openingJSON()
	}
	text = append(text, ']')
	if l.name == "" {
		text = append(text, '\n')
	}
	return l.document.write(l.to, text)
}

func (l *List) openingJSON() []byte {
	if l.name == "" {
		return []byte("[")
	}
	return append(render.AppendString([]byte(","), l.name), ":["...)
}

func (l *List) writeYAML(rows []render.Object) error {
	view := render.View{Lines: rows}
	if l.name != "" {
		view.Object = render.Obj(l.name, rows)
	}
	var text bytes.Buffer
	if err := (&render.Printer{Form: render.FormYAML, Out: &text}).Print(view); err != nil {
		return err
	}
	if l.name != "" && l.begun {
		// The first row has already printed the list's name, so that line is dropped.
		text.Next(len(l.name + ":\n"))
	}
	return l.document.write(l.to, text.Bytes())
}
