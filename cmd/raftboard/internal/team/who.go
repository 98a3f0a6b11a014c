package team

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

// mostNames is the most that the board lists.
const mostNames = 1000

func (a *app) whoCommand() *cobra.Command {
	var limit uint32
	c := cli.Leaf(cli.Verb{Use: "who", Short: "List who is on the board, and what each one does",
		Long: `A name is asking (it has an open question to a person), working (it holds an item or a lock),
waiting (for an item or a lock), idle, or gone (it left or fell silent within the last hour).`,
		Example: `raftboard lock docs --as writer
raftboard who`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if err := checkLimit(limit); err != nil {
				return err
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			answer, read, err := b.Who(ctx, limit, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			return a.printWho(answer, read.Rev)
		}})
	c.Flags().Uint32Var(&limit, "limit", mostNames, "list at most this many names, those that were seen last")
	return c
}

func (a *app) printWho(answer *wirepb.WhoAnswer, rev uint64) error {
	view := render.View{Table: &render.Table{Empty: "nobody is here",
		Columns: render.Cols("NAME", "STATUS", "HOLDS", "LOCKS", "WAITS FOR", "UNREAD", "+SESSIONS", "+LAST SEEN")}}
	for _, row := range answer.GetRows() {
		var waits []string
		if row.GetQuestion() > 0 {
			waits = []string{fmt.Sprintf("an answer to message %d", row.GetQuestion())}
		}
		waits = append(append(waits, row.GetWaitsFor()...), row.GetWaitsForPaths()...)
		view.Names = append(view.Names, row.GetName())
		view.Table.Row(row.GetName(), row.GetStatus(), somePaths(row.GetItems(), int(row.GetHeld())), somePaths(row.GetPaths(), int(row.GetLocks())),
			somePaths(waits, len(waits)), fmt.Sprint(row.GetUnread()), cli.Num(row.GetSessions()), render.Time(row.GetLastSeenWallMs()))
	}
	view.SetList(jsonform.Who(rev, answer), "agents")
	if shown := uint64(len(answer.GetRows())); shown < answer.GetTotal() {
		defer a.console.Warn("these are the %d of %d names that were seen last", shown, answer.GetTotal())
	}
	return a.console.Out.Print(view)
}

// completeNames offers those who are on the board, also as the last name of a list with commas.
func (a *app) completeNames(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	earlier := typed[:strings.LastIndexByte(typed, ',')+1]
	return a.completer.FromBoard(cmd, func(ctx context.Context, b *client.Board) ([]string, error) {
		answer, _, err := b.Who(ctx, mostNames, a.remote.Reading())
		names := []string{earlier + client.Human}
		for _, row := range answer.GetRows() {
			names = append(names, earlier+row.GetName())
		}
		return names, err
	})
}
