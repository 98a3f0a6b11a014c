package phases

import (
	"context"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

func (a *app) executionCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "execution", Short: "Tell apart the runs of a team that reuses a board",
		Long: `An execution is one run. Every write records the current execution, and --execution narrows a read
to one.`,
		Example: `raftboard execution begin monday
raftboard list --execution monday`},
		a.executionBeginCommand(), a.executionListCommand())
}

func (a *app) executionBeginCommand() *cobra.Command {
	op := &boardpb.ExecutionBegin{}
	c := cli.Leaf(cli.Verb{Use: "begin ID", Short: "Begin a new execution (orchestrators only)",
		Long:    `Keys stay as they are.`,
		Example: `raftboard execution begin tuesday --fresh-phases`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op.Id = args[0]
			r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_ExecutionBegin{ExecutionBegin: op}})
			if err != nil {
				return err
			}
			return a.console.PrintResult(r, "execution "+args[0]+" runs  rev "+cli.Num(r.GetRev()))
		}})
	c.Flags().BoolVar(&op.FreshPhases, "fresh-phases", false, "reset every phase to pending, without data, owner or lock (default: phases continue)")
	return c
}

func (a *app) executionListCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "List the executions, newest last",
		Example: `raftboard execution list`,
		Args:    cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			rows, at, err := b.Executions(ctx, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Empty: "no execution was begun",
				Columns: render.Cols("EXECUTION", "BEGAN", "REV", "BY", "PHASES")}}
			for _, v := range rows {
				phases := "go on"
				if v.GetFreshPhases() {
					phases = "fresh"
				}
				view.Names = append(view.Names, v.GetId())
				view.Table.Row(v.GetId(), render.Time(v.GetWallMs()), cli.Num(v.GetRev()), v.GetAuthor(), phases)
			}
			about, err := a.remote.Describe(ctx)
			if err != nil {
				return err
			}
			view.SetList(jsonform.Executions(at.Rev, rows, about.GetHead().GetForgottenExecutionsRev()), "executions")
			if rev := about.GetHead().GetForgottenExecutionsRev(); rev > 0 {
				a.console.Warn("executions that began before rev %d are no longer listed; --execution ID still reads what is kept of them", rev)
			}
			return a.console.Out.Print(view)
		})})
}
