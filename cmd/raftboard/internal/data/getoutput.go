package data

import (
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/render"
)

// getOutput collects the rows of get and prints them at the end. If they take too much memory, it prints them in parts instead.
type getOutput struct {
	render.View // what has not been printed
	printer     *render.Printer
	bytes       int         // about how much memory the unprinted rows take
	inParts     bool        // a part has been printed
	list        *spool.List // with -o json, the one JSON list that all parts go into
}

// makeRoom must be called before each row is added. It prints the rows so far if they take too much memory.
func (o *getOutput) makeRoom(valueBytes int) (err error) {
	const rowBytes = 1 << 10
	if o.bytes >= heldBytes {
		err = o.printPart()
	}
	o.bytes += rowBytes + valueBytes
	return err
}

// printPart prints the rows so far, and forgets them.
func (o *getOutput) printPart() error {
	defer func() {
		o.Lines, o.Names, o.Table.Rows = nil, nil, nil
		o.bytes = 0
		o.inParts = true
	}()
	switch {
	case !o.printer.Machine():
		return o.printer.StreamRows(o.Table.Columns, o.Table.Rows)
	case o.printer.Form != render.FormJSON:
		return o.printer.Print(o.View)
	case o.list == nil:
		o.list = spool.Document{Printer: o.printer}.List("", o.printer.Out)
	}
	for _, line := range o.Lines {
		if err := o.list.Add(line); err != nil {
			return err
		}
	}
	return nil
}

func (o *getOutput) end() error {
	switch {
	case len(o.Lines) == 0:
		return nil
	case !o.inParts:
		return o.printer.Print(o.View)
	}
	if err := o.printPart(); err != nil || o.list == nil {
		return err
	}
	return o.list.End()
}
