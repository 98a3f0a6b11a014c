package work

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/attemptinfo"
	wirepb "raftboard/transport/pb"
)

func (a *app) waitsCommand() *cobra.Command {
	var children bool
	c := cli.Leaf(cli.Verb{Use: "waits KEY [NAME]", Short: "List what an item's job waits for, and its parents and children",
		Long: `Without NAME it lists the item's waits and sleeps, and names its parents. With NAME it lists the items of
that wait, and -o json adds their inputs and results. An item that is done has no waits.`,
		Example: `raftboard post claims/later 1
raftboard run --claim claims/later -- raftboard step night --sleep 8h || true
raftboard waits claims/later`,
		Args: cobra.RangeArgs(1, 2),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			showsValues := a.console.Out.Machine() && a.console.Out.Form != render.FormName
			q := &wirepb.WaitsQuery{Key: args[0], WithoutValues: !showsValues}
			switch {
			case children && len(args) > 1:
				return exitcode.Usagef("leave out one of them", "NAME and --children exclude each other")
			case children:
				q.List = wirepb.WaitsQuery_LIST_CHILDREN
			case len(args) > 1:
				q.List, q.Name = wirepb.WaitsQuery_LIST_ITEMS, args[1]
			}
			all, err := a.remote.AllWaits(ctx, b, q)
			if err != nil {
				return err
			}
			if !a.console.Out.Machine() {
				defer a.remarkOnWaits(q, all)
			}
			if q.List == wirepb.WaitsQuery_LIST_UNSPECIFIED { // neither NAME nor --children was given
				return a.console.Out.Print(viewOfWaits(q.Key, all))
			}
			return a.console.Out.Print(viewOfAwaited(q.Key, all))
		})})
	c.Flags().BoolVar(&children, "children", false, "list the items that the job has posted as its children")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func viewOfWaits(key string, all *wirepb.WaitsAnswer) render.View {
	view := render.View{Table: &render.Table{Empty: key + " has no waits", Columns: render.Cols("WAIT", "STATE", "PENDING", "DONE", "FAILED", "SINCE", "LEFT")}}
	for _, row := range all.Waits {
		wait, state, left := row.Wait, jsonform.WaitState(row.Wait), ""
		if wait.Sleep && state == "waiting" {
			state = "sleeping"
		}
		if row.EndsInMs > 0 {
			left = render.Duration(row.EndsInMs)
		}
		view.Table.Row(wait.Name, state, cli.Num(wait.Pending), cli.Num(wait.Done), cli.Num(wait.Failed), render.Time(wait.WallMs), left)
		view.Names = append(view.Names, wait.Name)
	}
	view.SetList(jsonform.Waits(key, all), "waits")
	return view
}

func viewOfAwaited(key string, all *wirepb.WaitsAnswer) render.View {
	view := render.View{Table: &render.Table{Empty: "no items", Columns: render.Cols("KEY", "STATUS", "FOR", "BY", "NOTE")}}
	for _, row := range all.Items {
		view.Table.Row(row.Key, row.Status, row.Assignee, row.By, cmp.Or(row.Unreadable, attemptinfo.ReasonLine(row.Reason), row.ResultRef))
		view.Names = append(view.Names, row.Key)
	}
	view.SetList(jsonform.Waits(key, all), "items")
	return view
}

func (a *app) remarkOnWaits(q *wirepb.WaitsQuery, all *wirepb.WaitsAnswer) {
	for _, row := range all.Waits {
		if row.Failure != "" {
			a.console.Warn("%s", render.Safe(row.Failure))
		} else if row.Wait.Pending > 0 && q.Name == "" {
			a.console.Suggest("to see the items: {waits $key $name}", q.Key, row.Wait.Name)
		}
	}
	if len(all.Parents) > 0 {
		a.console.Warn("parents: %s", strings.Join(all.Parents, ", "))
	}
}
