package steer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

// mostGroups is the largest number of groups that the board lists.
const mostGroups = 100

func (a *app) failuresCommand() *cobra.Command {
	query := &wirepb.FailuresQuery{}
	c := cli.Leaf(cli.Verb{Use: "failures [PATTERN]", Short: "Group the failed items by reason",
		Long: `Reasons that differ only in numbers, ids and keys form one group. It has the parked items, and those
that will be tried again. Each group comes with the command that retries its parked items.`,
		Example: `raftboard failures 'claims/*'`,
		Args:    cobra.MaximumNArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			query.Pattern = cli.AsPattern(cmp.Or(append(args, "**")...))
			found, read, err := b.Failures(ctx, query, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Lines: []render.Object{}, Names: []string{},
				Text: fmt.Sprintf("%s, %d parked", cli.CountOf(found.GetTotal(), "failed item"), found.GetParked())}
			// The callback returns the JSON of each group, and also adds that group to the other forms of the view.
			view.Object = render.From(jsonform.Failures(read.Rev, found, func(g *wirepb.FailureGroup) jsonform.Object {
				o := jsonform.FailureGroup(g)
				view.Text += fmt.Sprintf("\n\n%s, %d parked: %q\n  newest: %s", cli.CountOf(g.Count, "item"), g.Parked, g.Reason, a.console.Hint("{why $key}", g.ExampleKey))
				if retry := a.console.Hint("{retry $pattern --failure $id}", query.Pattern, g.Id); g.Parked > 0 {
					o.Add("retry", retry)
					view.Text += "\n  retry:  " + retry
				}
				view.Lines = append(view.Lines, render.From(o))
				view.Names = append(view.Names, g.Id)
				return o
			}))
			if err := a.console.Out.Print(view); err != nil || found.GetOthers() == 0 {
				return err
			}
			rest := "smaller groups have " + cli.CountOf(found.Others, "more item")
			if query.Limit > mostGroups {
				return cli.Incomplete(rest, fmt.Sprintf("give a narrower pattern, or --limit %d if the largest groups are enough", mostGroups))
			}
			a.console.Warn("note: %s; raise --limit, or give a narrower pattern", rest)
			return nil
		})})
	a.console.LimitFlag(c, &query.Limit, "limit", 20, "show this `number` of groups, the largest first")
	c.ValidArgsFunction = a.completer.Queues
	return c
}

// failedWith narrows a selection to one group of failures. Its keys are in the order of posting, which puts most
// prerequisites first.
func failedWith(ctx context.Context, b *client.Board, items client.Selection, id string) (client.Selection, error) {
	places := map[string]uint64{} // each item's place in the order of posting
	byPlace := func(x, y string) int { return cmp.Or(cmp.Compare(places[x], places[y]), cmp.Compare(x, y)) }
	query := &wirepb.SearchQuery{Pattern: items.Pattern, Failure: id, Limit: 1000}
	for {
		page, read, err := b.Search(ctx, query, client.ReadOptions{})
		for _, row := range page.GetRows() {
			places[row.GetLease().GetLease().GetKey()] = row.GetLease().GetLease().GetPostedPos()
		}
		// Leave out an item that fails again after the first page was read, because it may then have another reason.
		items.UpToRev = cmp.Or(items.UpToRev, read.Rev)
		query.After = page.GetNext()
		if query.After == "" {
			items.Pattern = ""
			items.Keys = slices.SortedFunc(maps.Keys(places), byPlace)
			return items, err
		}
	}
}
