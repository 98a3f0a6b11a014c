package backlog

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
)

func (a *app) purgeCommand() *cobra.Command {
	var opts client.PurgeOptions
	var state string
	c := cli.Leaf(cli.Verb{Use: "purge PATTERN --state done|parked|cancelled", Short: "Remove done, parked or cancelled items, to make room",
		Long: `A purge cannot be undone, so save the output of "raftboard results" first. Items that an unfinished
item needs stay. purge needs the orchestrator or operator role. An operator may also give a pattern
of owned keys, such as 'results/**', to remove those alone. The text leaves the nodes' disks within a
day; "raftboard erase" removes it at once.`,
		Example: `raftboard purge 'claims/*' --state done --older-than 7d --dry-run`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if state != "done" && state != "parked" && state != "cancelled" {
				return exitcode.Usagef("add --state done to remove the finished items with their results", "purge needs --state done or --state parked or --state cancelled")
			}
			opts.Parked, opts.Cancelled = state == "parked", state == "cancelled"
			return a.purge(ctx, args[0], opts)
		}})
	c.Flags().StringVar(&state, "state", "", "remove the items in this state: done, parked or cancelled; required")
	c.Flags().Var((*cli.LongDuration)(&opts.OlderThan), "older-than", "remove only items that ended at least this long ago, such as 7d")
	c.Flags().BoolVar(&opts.KeepResults, "keep-results", false, "keep results and partial work that have their own keys")
	c.Flags().BoolVar(&opts.DryRun, "dry-run", false, "count what would be removed, and remove nothing")
	cli.CompleteFlag(c, "state", cli.Words("done", "parked", "cancelled"))
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) purge(ctx context.Context, pattern string, opts client.PurgeOptions) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	did := "purged"
	if opts.DryRun {
		did = "would purge"
	}
	summary := func(p client.Purged) string {
		return fmt.Sprintf("%s %s and %s (%s)", did, cli.CountOf(p.Items, "item"), cli.CountOf(p.Results, "result key"), render.Bytes(p.Bytes))
	}
	progress := a.console.NewProgressLine()
	opts.Progress = func(p client.Purged) { progress.Update("%s so far", summary(p)) }
	total, err := b.Purge(ctx, pattern, opts)
	a.console.ShowProgress("")
	text := summary(total)
	if err != nil {
		if total.Items+total.Results > 0 && !opts.DryRun {
			a.console.Warn("%s so far; run the command again to purge the rest", text)
		}
		return cli.Refused(err)
	}
	if total.Needed > 0 {
		text += fmt.Sprintf("; kept %d that unfinished items need", total.Needed)
	}
	return a.console.Out.Print(render.View{Text: text, Object: render.From(jsonform.Purged(total, opts.DryRun))})
}
