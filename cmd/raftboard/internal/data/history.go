package data

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

type historyFlags struct {
	limit        uint32
	since, atRev uint64
	diff, text   bool
}

func (a *app) historyCommand() *cobra.Command {
	var f historyFlags
	c := cli.Leaf(cli.Verb{Use: "history KEY", Short: "List the versions of a key, newest first",
		Example: `raftboard append facts/port 8970
raftboard history facts/port --limit 5`,
		Args: cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			if err := cmp.Or(a.checkBesideText(f.text), cli.CheckLimit(f.limit)); err != nil {
				return err
			}
			if f.diff {
				return a.diffNewest(ctx, b, args[0], f.atRev)
			}
			return a.history(ctx, b, args[0], f)
		})})
	a.console.LimitFlag(c, &f.limit, "limit", 50, "list at most this many versions")
	c.Flags().Uint64Var(&f.since, "since", 0, "list only versions written after this rev")
	a.g.AtRevFlag(c, &f.atRev)
	c.Flags().BoolVar(&f.text, "text", false, "print only the values: strings as plain text, and anything else as one line of JSON")
	c.Flags().BoolVar(&f.diff, "diff", false, "show what the newest version changed, line by line")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// eachVersion visits the versions that the flags ask for, newest first. It returns the rev of the first page, and a summary without
// entries, whose HasMore says that the limit has left some out.
func (a *app) eachVersion(ctx context.Context, b *client.Board, key string, f historyFlags,
	visit func(*boardpb.Entry, *boardpb.Mark) error) (rev uint64, summary *wirepb.HistoryAnswer, _ error) {
	summary = &wirepb.HistoryAnswer{HasMore: true}
	for before, wanted := uint64(0), f.limit; summary.HasMore && wanted > 0; {
		page, read, err := b.History(ctx, key, wanted, before, a.remote.ReadingAt(f.atRev))
		if err != nil {
			return 0, nil, cli.Refused(err)
		}
		rev = cmp.Or(rev, read.Rev)
		summary.HasMore, summary.OldestVersion = page.GetHasMore(), page.GetOldestVersion()
		marks := jsonform.MarksByRef(page.GetMarks())
		for _, e := range page.GetEntries() {
			if e.Rev <= f.since {
				summary.HasMore = false
				break
			}
			if err := visit(e, jsonform.MarkOf(marks, e)); err != nil {
				return 0, nil, err
			}
			before = e.Version
			wanted--
		}
	}
	return rev, summary, nil
}

func (a *app) diffNewest(ctx context.Context, b *client.Board, key string, atRev uint64) error {
	var newest []*boardpb.Entry
	_, _, err := a.eachVersion(ctx, b, key, historyFlags{limit: 2, atRev: atRev}, func(e *boardpb.Entry, mark *boardpb.Mark) error {
		a.console.WarnOfMark(mark)
		newest = append(newest, e)
		return nil
	})
	if err != nil {
		return err
	}
	return a.printDiff(newest)
}

func (a *app) history(ctx context.Context, b *client.Board, key string, f historyFlags) error {
	rows := spool.NewRows(a.console.Out, "versions", a.console.NoteNoDisk, "VERSION", "REV", "TIME", "AUTHOR", "+BYTES", "+LOOP", "+SOURCE", "+STATE", "VALUE")
	defer rows.Close()
	rev, summary, err := a.eachVersion(ctx, b, key, f, func(e *boardpb.Entry, mark *boardpb.Mark) error {
		if a.console.Out.Form == render.FormTable || f.text {
			a.mentionMark(e, jsonform.MarkWord(mark))
		}
		switch {
		case !f.text:
			return addVersion(rows, e, mark)
		case e.Deleted:
			return nil
		}
		return a.printText(e.Value)
	})
	if err != nil {
		return err
	}
	defer a.console.SayRev(rev)
	if summary.HasMore {
		defer a.console.Warn("there are older versions: a larger --limit shows them")
	}
	if f.text {
		return nil
	}
	return rows.End(render.From(jsonform.History(rev, summary, f.since)))
}

func addVersion(rows *spool.Rows, e *boardpb.Entry, mark *boardpb.Mark) error {
	if rows.Machine() {
		return rows.Add(render.From(jsonform.MarkedEntry(e, mark)), fmt.Sprintf("%s@%d", e.Key, e.Version))
	}
	value := string(e.Value)
	if e.Erased {
		value = "(erased)"
	} else if e.Deleted {
		value = "(deleted)"
	}
	cells := []string{cli.Num(e.Version), cli.Num(e.Rev), render.Time(e.WallMs), e.Author, cli.Num(uint64(len(e.Value))), e.Loop, e.Source,
		jsonform.MarkWord(mark), value}
	if len(e.Attachments) > 0 { // a table without files has no column for them
		rows.Table.Columns = append(rows.Table.Columns[:len(cells)], render.Column{Head: "FILES"})
		cells = append(cells, transfer.Text(e.Attachments))
	}
	return rows.Add(nil, "", cells...)
}
