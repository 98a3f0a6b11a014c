package work

import (
	"context"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

func (a *app) resultsCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "results PATTERN", Short: "Print the done items with their inputs and results",
		Long: "Items come in the order of their keys. Standard error says how many matching items are not done.\n" +
			"This command also takes -o csv. The fields of the results are then columns, and text that a spreadsheet would run\n" +
			"as a formula gets an apostrophe in front. -o jsonl leaves every value as it is.",
		Examples: [2]string{`raftboard results 'claims/*' -o csv > results.csv`, `raftboard results 'claims/*' -o jsonl | jq -r '"\(.result)  \(.input)"'`},
		Args:     cobra.ExactArgs(1),
		Run:      a.remote.OnBoard(a.results)})
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) results(ctx context.Context, b *client.Board, args []string) error {
	pattern := cli.AsPattern(args[0])
	// The counts come first. Otherwise an item that is completed behind the page being read would
	// be neither printed nor counted.
	queue, read, err := b.Queue(ctx, pattern, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	notDone, statuses := jsonform.Unfinished(queue.GetCounts())
	rows := a.newRowStream("KEY", "+WORKER", "+ATTEMPTS", "+DONE", "+TOOK", "INPUT", "RESULT")
	add := func(item *wirepb.ItemResult) error { return addResult(rows, item) }
	end := func() error { return rows.end(render.Obj("not_done", notDone), "results") }
	if a.console.Out.Form == render.FormCSV {
		sheet := &resultSheet{out: a.console.Out, position: map[string]int{}}
		add, end = sheet.add, sheet.print
	}
	done, incomplete := 0, 0
	for item, err := range b.Results(ctx, pattern, a.remote.Reading()) {
		if err != nil {
			return cli.Refused(err)
		}
		if done++; item.InputGone || item.ResultGone {
			incomplete++
		}
		if err := add(item); err != nil {
			return err
		}
	}
	if err := end(); err != nil {
		return err
	}
	defer a.console.SayRev(read.Rev)
	if incomplete > 0 {
		a.console.Warn("warning: the board no longer has the input or the result of %s; the output marks them as gone", cli.CountOf(incomplete, "item"))
	}
	switch {
	case notDone > 0:
		a.console.Warn("%d done, %d not done (%s)", done, notDone, statuses)
	case done == 0:
		a.console.Warn("no item matches %s", pattern)
	}
	return nil
}

func addResult(rows *rowStream, item *wirepb.ItemResult) error {
	o := render.From(jsonform.ItemResult(item))
	cell := func(value render.Raw, gone bool) string {
		if gone {
			return "(gone)"
		}
		return value.Text()
	}
	return rows.add(o, item.Key, item.Key, item.Worker, cli.Num(uint64(item.Attempts)), render.Time(item.DoneWallMs), render.Duration(item.WorkMs),
		cell(item.Input, item.InputGone), cell(item.Result, item.ResultGone))
}
