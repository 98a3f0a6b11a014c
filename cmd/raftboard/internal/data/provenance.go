package data

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

func (a *app) invalidateCommand() *cobra.Command {
	var reason string
	c := cli.Leaf(cli.Verb{Use: "invalidate REF", Short: "Mark a record as wrong, and flag everything that rests on it",
		Long: `REF is a key, KEY@VERSION or msg:N. The record stays readable, but views hide it. You must be its
author, an orchestrator, a supervisor or an operator.`,
		Example: `raftboard append facts/port 8970
raftboard invalidate facts/port@1 --reason 'measured on the wrong host'`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_Invalidate{Invalidate: &boardpb.Invalidate{Ref: args[0], Reason: reason}}})
			if err != nil {
				return err
			}
			ref := versionRef(r.GetKey(), r.GetVersion())
			if err := a.console.PrintResult(r, fmt.Sprintf("invalidated %s  rev %d", ref, r.GetRev())); err != nil {
				return err
			}
			if r.GetVersion() > 1 && !strings.Contains(args[0], "@") {
				a.console.Suggest("note: a key alone names its newest version; {history $key} lists the others", args[0])
			}
			a.console.Suggest("who has read it: {who-read $ref}", ref)
			return a.sayFirstReason(ctx, ref, reason)
		}})
	c.Flags().StringVar(&reason, "reason", "", "tell those who rely on the record why it is wrong")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// sayFirstReason tells whoever invalidates a record again that their reason was not stored.
func (a *app) sayFirstReason(ctx context.Context, ref, reason string) error {
	b, err := a.remote.Board(ctx)
	if err != nil || reason == "" {
		return err
	}
	const limit, after = 1, 0 // only the record's own mark is needed, and none of the rows
	answer, _, err := b.Trace(ctx, ref, limit, after, a.remote.Reading())
	if v := answer.GetMark().GetInvalidation(); err == nil && v != nil && v.GetReason() != reason {
		a.console.Warn("%s had invalidated it before, and that reason stays: %q", v.GetAuthor(), v.GetReason())
	}
	return nil // the invalidation has succeeded, so a failed read is no error
}

// versionRef returns KEY@VERSION. With version 0, as for a message, it returns the key alone.
func versionRef(key string, version uint64) string {
	if version == 0 {
		return key
	}
	return fmt.Sprintf("%s@%d", key, version)
}

func (a *app) traceCommand() *cobra.Command {
	var limit, after uint32
	c := cli.Leaf(cli.Verb{Use: "trace REF", Short: "Show what a record cites, and what was built on it",
		Long: `REF is a key, KEY@VERSION, or another reference that --cite takes. trace follows only versions that
the board still keeps. If that may hide an invalidation, reading the record says
"` + jsonform.SourcesUnknown + `".`,
		Example: `raftboard append facts/port 8970
raftboard append findings/api up --text --cite facts/port
raftboard trace facts/port@1`,
		Args: cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			if err := cli.CheckLimit(limit); err != nil {
				return err
			}
			answer, rev, err := a.readTrace(ctx, b, args[0], limit, after)
			if err != nil {
				return cli.Refused(err)
			}
			return a.printTrace(answer, rev, limit)
		})})
	a.console.LimitFlag(c, &limit, "limit", 200, "show at most this many rows")
	c.Flags().Uint32Var(&after, "after", 0, "skip this many rows")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// readTrace joins pages until it has limit rows or all of them.
func (a *app) readTrace(ctx context.Context, b *client.Board, ref string, limit, after uint32) (*wirepb.TraceAnswer, uint64, error) {
	all, read, err := b.Trace(ctx, ref, limit, after, a.remote.Reading())
	if err != nil {
		return nil, 0, err
	}
	// A bare key stands for its newest version, which may change between two pages.
	if e := all.GetEntry(); ref == e.GetKey() && !strings.Contains(ref, ":") {
		ref = versionRef(ref, e.GetVersion())
	}
	for all.Next > 0 && uint32(len(all.Rows)) < limit {
		page, _, err := b.Trace(ctx, ref, limit-uint32(len(all.Rows)), all.Next, a.remote.Reading())
		if err != nil {
			return nil, 0, err
		}
		all.Rows, all.Next = append(all.Rows, page.Rows...), page.Next
	}
	return all, read.Rev, nil
}

func (a *app) whoReadCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "who-read REF", Short: "List who has read a record, latest reader first",
		Long: `REF is a key, KEY@VERSION, or lease:KEY for what earlier holders left. The board keeps the last 32
readers of each record, and notes a read about a second later.`,
		Example: `raftboard append facts/port 8970
raftboard who-read facts/port`,
		Args: cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			answer, read, err := b.WhoRead(ctx, args[0], a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			return a.printReaders(answer, read.Rev)
		})})
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) printReaders(w *wirepb.WhoReadAnswer, rev uint64) error {
	view := render.View{Table: &render.Table{Columns: render.Cols("READER", "VERSIONS", "READS", "LAST", "NOTE", "+LOOP"), Empty: "nobody is known to have read it"}}
	for _, row := range w.GetReaders() {
		r, note := row.GetReader(), ""
		versions := cli.Num(r.GetHighestVersion())
		if r.GetLowestVersion() < r.GetHighestVersion() {
			versions = fmt.Sprintf("%d to %d", r.GetLowestVersion(), r.GetHighestVersion())
		}
		if row.GetPerhaps() {
			note = "older and newer ones; this one perhaps"
		}
		view.Table.Row(r.GetPrincipal(), versions, cli.Num(r.GetCount()), render.Time(r.GetWallMs()), note, r.GetLoop())
		view.Names = append(view.Names, r.GetPrincipal())
	}
	view.SetList(jsonform.Readers(rev, w), "readers")
	if w.GetForgotten() > 0 {
		a.console.Warn("readers that had to go for later ones: %d", w.GetForgotten())
	}
	if w.GetDropped() > 0 {
		a.console.Warn("the receipts of %d reads of this board were lost: there may be other readers", w.GetDropped())
	}
	return a.console.Out.Print(view)
}

func (a *app) printTrace(t *wirepb.TraceAnswer, rev uint64, limit uint32) error {
	e := t.GetEntry()
	view := render.View{Table: &render.Table{Columns: render.Cols("WAY", "REF", "TIME", "AUTHOR", "STATE", "+REV", "+SOURCE")}}
	own := because(jsonform.MarkWord(t.GetMark()), t.GetMark().GetInvalidation())
	if e.GetErased() { // it has no mark unless something rests on it
		own = "erased"
	}
	view.Table.Row("this", versionRef(e.GetKey(), e.GetVersion()), render.Time(e.GetWallMs()), e.GetAuthor(), own, cli.Num(e.GetRev()), e.GetSource())
	for _, row := range t.GetRows() {
		way := fmt.Sprintf("rests on (%d)", row.GetDistance())
		if row.GetCitesIt() {
			way = fmt.Sprintf("cited by (%d)", row.GetDistance())
		}
		state := ""
		linked := row.GetEntry()
		switch {
		case strings.HasPrefix(row.GetRef(), "phase:"), strings.HasPrefix(row.GetRef(), "lease:"):
			state = "not a record of a key"
		case linked == nil:
			state = "no longer kept"
		}
		if row.GetInvalidation() != nil {
			state = because("invalidated", row.GetInvalidation())
		}
		name := strings.TrimPrefix(row.GetRef(), "kv:") // the command get and the first row also show a key without this prefix
		view.Names = append(view.Names, name)
		view.Table.Row(way, name, render.Time(linked.GetWallMs()), linked.GetAuthor(), state, cli.Num(linked.GetRev()), linked.GetSource())
	}
	for _, row := range t.GetReaders() {
		r := row.GetReader()
		state := fmt.Sprintf("reads %d", r.GetCount())
		if row.GetPerhaps() {
			state = "read it perhaps"
		}
		view.Table.Row("read by", versionRef(e.GetKey(), e.GetVersion()), render.Time(r.GetWallMs()), r.GetPrincipal(), state)
	}
	view.SetList(jsonform.Trace(rev, t), "rows")
	if t.GetNext() > 0 {
		a.console.Warn("more rows: --after %d", t.GetNext())
	}
	if err := a.console.Out.Print(view); err != nil || !t.GetTruncated() {
		return err
	}
	const cause = "more is connected with it than is looked through"
	advice := a.console.Hint("trace the last rows to go on; {dump -o json} has each entry's citations")
	if uint32(len(t.GetRows())) < limit {
		return cli.Incomplete(cause, advice)
	}
	a.console.Warn("%s: %s", cause, advice)
	return nil
}

// because adds the reason of an invalidation to the word for it.
func because(word string, v *boardpb.Invalidation) string {
	switch {
	case v.GetErased():
		return "erased"
	case v.GetReason() == "":
		return word
	}
	return word + ": " + v.GetReason()
}

func (a *app) whyCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "why KEY", Short: "Explain what holds up an item, and how to get it moving",
		Long: `KEY is a key or phase:ID. why shows who holds it, what it waits for and who waits for it, with the
command that ends each wait.`,
		Example: `raftboard post claims/later 1 --delay 1h
raftboard why claims/later`,
		Args: cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			answer, read, err := b.Why(ctx, args[0], a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Names: []string{args[0]},
				Table: &render.Table{Columns: render.Cols("WHAT", "WHO", "ABOUT", "SINCE", "ENDS IN", "COMMAND")}}
			for _, r := range answer.GetRows() {
				ends := ""
				if r.GetEndsInMs() > 0 {
					ends = render.Duration(r.GetEndsInMs())
				}
				view.Table.Row(r.GetWhat(), r.GetWho(), r.GetAbout(), render.Time(r.GetSinceWallMs()), ends, a.console.WhyCommand(r))
			}
			a.addReported(view.Table, args[0], answer)
			defer a.console.SayRev(read.Rev)
			view.SetList(jsonform.Why(read.Rev, args[0], answer, a.console.WhyCommand), "rows")
			return a.console.Out.Print(view)
		})})
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// addReported adds rows to the table of why for what the item's jobs have printed, counted and changed.
func (a *app) addReported(t *render.Table, key string, answer *wirepb.WhyAnswer) {
	running := answer.GetRunning()
	if progress := queuetext.Join(running.GetProgress(), queuetext.Counts(running.GetCounts())); progress != "" {
		t.Row("progress", running.Worker, progress, render.Time(running.ProgressWallMs))
	}
	if running != nil && running.QuietMs != nil {
		about := render.Duration(*running.QuietMs) + " ago"
		if running.LastLine != "" {
			about += ": " + running.LastLine
		}
		t.Row("printed", running.Worker, about, "", "", a.console.Hint("{logs $key -f}", key))
	}
	own := " in all attempts"
	if queuetext.IsRun(answer) {
		t.Row("counted", "", queuetext.RunCounts(answer))
		own = " in its own attempts"
	}
	if len(answer.GetSums()) > 0 {
		t.Row("counted", "", queuetext.Counts(answer.Sums)+own)
	}
	for _, l := range answer.GetLandings() {
		about := queuetext.AttemptOf(l, answer) + " " + queuetext.Landing(l, queuetext.FewFiles)
		t.Row("changes", "", about, render.Time(l.SinceWallMs), "", queuetext.ShowSaved(l, hint.Local))
	}
}
