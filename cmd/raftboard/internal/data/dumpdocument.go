package data

import (
	"cmp"
	"io"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/render"
)

// heldBytes is about how much of a long output a command holds in memory.
const heldBytes = 4 << 20

// dumpDocument collects a dump in JSON or YAML before it prints anything, so that a failed dump leaves no partial document.
type dumpDocument struct {
	document             spool.Document
	entries, leases      *spool.List
	entryText, leaseText spool.Spool
}

func newDumpDocument(console *cli.Console) *dumpDocument {
	empty := spool.Spool{Memory: heldBytes, NoDisk: func(cause error) {
		console.Warn("note: the dump stays in memory (%v); use -o jsonl, or set %s to a folder with room for it", cause, spool.DirVariable())
	}}
	d := &dumpDocument{document: spool.Document{Printer: console.Out}, entryText: empty, leaseText: empty}
	d.entries, d.leases = d.document.List("entries", &d.entryText), d.document.List("leases", &d.leaseText)
	return d
}

func (d *dumpDocument) print(board string, rev uint64) error {
	if err := cmp.Or(d.entries.End(), d.leases.End(), d.document.Begin(render.Obj("board", board, "rev", rev))); err != nil {
		return err
	}
	if _, err := io.Copy(d.document.Printer.Out, io.MultiReader(d.entryText.Reader(), d.leaseText.Reader())); err != nil {
		return err
	}
	return d.document.End()
}

func (d *dumpDocument) close() {
	d.entryText.Close()
	d.leaseText.Close()
}
