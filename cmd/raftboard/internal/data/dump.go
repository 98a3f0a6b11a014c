package data

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

type dumpFlags struct {
	namespace string
	history   bool
	markdown  bool
	atRev     uint64
}

func (a *app) dumpCommand() *cobra.Command {
	var f dumpFlags
	c := cli.Leaf(cli.Verb{Use: "dump [PATTERN]", Short: "Print all keys with their values and leases",
		Example: `raftboard dump -o jsonl > board.jsonl
raftboard dump 'results/**' --markdown`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if len(args) == 1 {
				if f.namespace != "" {
					return exitcode.Usagef("leave out one of them", "both a PATTERN and --namespace were given")
				}
				f.namespace = args[0]
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			return a.dump(ctx, b, f)
		}})
	c.Flags().StringVar(&f.namespace, "namespace", "", "print only keys that match this pattern, as PATTERN does")
	c.Flags().BoolVar(&f.history, "history", false, "print every version that is kept, not just the newest")
	a.g.AtRevFlag(c, &f.atRev)
	c.Flags().BoolVar(&f.markdown, "markdown", false, "print Markdown, with a section for each key")
	return c
}

// dump streams page by page: a board may be larger than memory should hold.
func (a *app) dump(ctx context.Context, b *client.Board, f dumpFlags) error {
	d := &dumper{a: a, f: f, document: newDumpDocument(a.console)}
	defer d.document.close()
	for after := ""; ; {
		answer, read, err := b.Dump(ctx, cli.AsPattern(f.namespace), 200, after, a.remote.ReadingAt(f.atRev))
		if err != nil {
			return cli.Refused(err)
		}
		if d.rev == 0 {
			d.rev = read.Rev
		}
		marks := jsonform.MarksByRef(answer.GetMarks())
		for _, e := range answer.GetEntries() {
			if err := d.entry(ctx, b, e, jsonform.MarkOf(marks, e)); err != nil {
				return err
			}
		}
		for _, l := range answer.GetLeases() {
			if err := d.lease(l, read.TMs); err != nil {
				return err
			}
		}
		if err := d.flush(); err != nil {
			return err
		}
		if after = answer.GetNext(); after == "" {
			defer a.console.SayRev(d.rev)
			defer a.mentionLeftOut(ctx, b, f.namespace)
			return d.end()
		}
	}
}

// dumper collects or streams what dump reads.
type dumper struct {
	a        *app
	f        dumpFlags
	rev      uint64
	document *dumpDocument
	rows     [][]render.Cell // of the page
	rowBytes int
	count    int
	// last is the key whose history was printed last. A dump has several entries for an append key, but its history is printed once.
	last string
}

// collects tells whether the output is one JSON or YAML document, which must be collected before it is printed.
func (d *dumper) collects() bool {
	return !d.f.markdown && (d.a.console.Out.Form == render.FormJSON || d.a.console.Out.Form == render.FormYAML)
}

func (d *dumper) entry(ctx context.Context, b *client.Board, e *boardpb.Entry, mark *boardpb.Mark) error {
	if !d.f.history {
		return d.version(e, mark)
	}
	if e.GetKey() == d.last {
		return nil
	}
	d.last = e.GetKey()
	for before := uint64(0); ; {
		answer, _, err := b.History(ctx, e.GetKey(), 500, before, d.a.remote.ReadingAt(d.f.atRev))
		if errors.Is(err, client.ErrNotFound) {
			return nil // the key was purged after its page was read
		}
		if err != nil {
			return cli.Refused(err)
		}
		marks := jsonform.MarksByRef(answer.GetMarks())
		for _, v := range answer.GetEntries() {
			if err := d.version(v, jsonform.MarkOf(marks, v)); err != nil {
				return err
			}
			before = v.GetVersion()
		}
		if !answer.GetHasMore() {
			return nil
		}
	}
}

func (d *dumper) version(e *boardpb.Entry, mark *boardpb.Mark) error {
	d.a.console.WarnOfMark(mark)
	d.count++
	if d.collects() {
		return d.document.entries.Add(render.From(jsonform.MarkedEntry(e, mark)))
	}
	if d.f.markdown {
		_, err := fmt.Fprintf(render.Document(d.a.console.Stdout, d.a.console.StdoutTerminal),
			"## %s\n\nversion %d, rev %d, %s, %s\n\n    %s\n\n",
			e.GetKey(), e.GetVersion(), e.GetRev(), e.GetAuthor(), render.Time(e.GetWallMs()), cli.OneLine(e.GetValue()))
		return err
	}
	if !d.a.console.Out.Machine() {
		d.rows = append(d.rows, []render.Cell{{Text: e.GetKey()}, {Text: cli.Num(e.GetVersion())}, {Text: cli.Num(e.GetRev())},
			{Text: e.GetAuthor()}, {Text: string(e.GetValue())}})
		// The histories of a page's keys may be of any length, so print the rows before they take too much memory.
		d.rowBytes += len(e.GetValue())
		if d.rowBytes >= heldBytes {
			return d.flush()
		}
		return nil
	}
	return d.a.console.Out.Stream(append(render.Obj("type", "entry"), render.From(jsonform.MarkedEntry(e, mark))...), e.GetKey(), nil, nil)
}

// flush draws the rows of a page together, so that they stand in columns.
func (d *dumper) flush() error {
	rows := d.rows
	d.rows, d.rowBytes = nil, 0
	if len(rows) == 0 {
		return nil
	}
	return d.a.console.Out.StreamRows(render.Cols("KEY", "VERSION", "REV", "AUTHOR", "VALUE"), rows)
}

func (d *dumper) lease(l *boardpb.Lease, now int64) error {
	o := jsonform.Lease(jsonform.LeaseAt(l, now))
	if d.collects() {
		return d.document.leases.Add(render.From(o))
	}
	if d.a.console.Out.Form != render.FormLines && d.a.console.Out.Form != render.FormTemplate {
		return nil // people see leases with the command claims
	}
	return d.a.console.Out.Stream(append(render.Obj("type", "lease"), render.From(o)...), l.GetKey(), nil, nil)
}

func (d *dumper) end() error {
	if d.collects() {
		return d.document.print(d.a.g.Board, d.rev)
	}
	switch {
	case d.count > 0 || d.a.console.Out.Machine():
	case d.f.namespace != "":
		d.a.console.Warn("no key matches %s (rev %d)", d.f.namespace, d.rev)
	default:
		d.a.console.Warn("the board %s holds no entries (rev %d)", d.a.g.Board, d.rev)
	}
	return nil
}
