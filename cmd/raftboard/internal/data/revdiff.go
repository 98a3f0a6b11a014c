package data

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

func (a *app) diffCommand() *cobra.Command {
	q := &wirepb.DiffQuery{}
	c := cli.Leaf(cli.Verb{Use: "diff [PATTERN]", Short: "Show which keys changed between two revs",
		Long: `A rev is the number of a commit on the board. If the board no longer keeps one, diff names the
oldest that works. -o json prints whole values.`,
		Example: `raftboard append facts/port 8970
raftboard diff 'facts/*' --from-rev 0`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			q.Pattern = cli.AsPattern(cli.First(args))
			if err := cli.CheckLimit(q.Limit); err != nil {
				return err
			}
			if isKey := q.Pattern != "" && !isPattern(q.Pattern); isKey && !a.g.Typed("from-rev") {
				a.console.Suggest("note: without --from-rev, this compares with the empty board; for the last change: {history $key --diff}", q.Pattern)
			}
			return a.diff(ctx, q)
		}})
	c.Flags().Uint64Var(&q.FromRev, "from-rev", 0, "compare from this rev (default: the empty board)")
	c.Flags().Uint64Var(&q.ToRev, "to-rev", 0, "compare up to this rev (default: now)")
	a.console.LimitFlag(c, &q.Limit, "limit", 200, "show at most this many keys")
	c.Flags().StringVar(&q.After, "after", "", "continue after this key; give --to-rev with it")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// diff reads as many pages as the limit needs, all about the same two revs.
func (a *app) diff(ctx context.Context, q *wirepb.DiffQuery) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	rows := spool.NewRows(a.console.Out, "keys", a.console.NoteNoDisk, "CHANGE", "KEY", "FROM", "TO", "REV", "TIME", "AUTHOR", "VALUE")
	defer rows.Close()
	rows.Table.Empty = "nothing differs"
	for {
		answer, _, err := b.Diff(ctx, q, a.remote.Reading())
		if err != nil {
			return cli.Refused(err)
		}
		for _, it := range answer.GetItems() {
			a.console.WarnOfMark(it.GetAfterMark())
			after := it.GetAfter()
			fromVersion := ""
			if v := it.GetBefore().GetVersion(); v > 0 {
				fromVersion = cli.Num(v)
			}
			err := rows.Add(render.From(jsonform.DiffItem(it)), it.GetKey(), jsonform.ChangeWord(it), it.GetKey(), fromVersion,
				cli.Num(after.GetVersion()), cli.Num(after.GetRev()), render.Time(after.GetWallMs()), after.GetAuthor(), shortValue(after.GetValue()))
			if err != nil {
				return err
			}
		}
		q.ToRev, q.After = answer.GetToRev(), answer.GetNext()
		q.Limit -= uint32(len(answer.GetItems()))
		if q.After == "" || q.Limit == 0 {
			break
		}
	}
	// These notes are deferred, so that they follow the table.
	defer a.console.SayRev(q.ToRev)
	defer a.mentionLeftOut(ctx, b, q.Pattern)
	if q.After != "" {
		defer a.console.Warn("more keys: --to-rev %d --after %s, or a larger --limit", q.ToRev, q.After)
	}
	return rows.End(render.From(jsonform.Diff(q.FromRev, q.ToRev, nil, q.After)))
}

// shortValue keeps a value to one short line, in a pipe too.
func shortValue(value []byte) string {
	start := fmt.Sprintf("%.80s", value)
	if len(start) < len(value) {
		return fmt.Sprintf("%s… (%d bytes)", start, len(value))
	}
	return start
}
