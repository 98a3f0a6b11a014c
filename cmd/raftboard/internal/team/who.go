package team

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// mostNames is the largest number of names that the board lists in one answer.
const mostNames = 1000

func (a *app) whoCommand() *cobra.Command {
	var limit uint32
	c := cli.Leaf(cli.Verb{Use: "who", Short: "List who is on the board, and what each one does",
		Long: `A name is asking (it has an open question to a person), working (it holds an item or a lock),
waiting (for an item or a lock), idle, or gone (it left or fell silent within the last hour).
UNREAD includes the messages to all, except for a worker, whose jobs get them.

A second table has the processes of workers and agents: where each runs, its first few items, and
whether it backs off after a series of failures. --no-headers leaves that table out.

If failed items wait for a retry or for the end of an outage, a note says which ones, until when,
and how to end the wait. With -o json, retry_waits has the same.`,
		Example: `raftboard lock docs --as writer
raftboard who`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if err := cli.CheckLimit(limit); err != nil {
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
			shown := uint64(len(answer.GetRows()))
			if err := a.printWho(answer, read.Rev); err != nil || shown >= answer.GetTotal() {
				return err
			}
			part := fmt.Sprintf("these are the %d of %d names that were seen last", shown, answer.GetTotal())
			if limit > mostNames {
				return cli.Incomplete(part, fmt.Sprintf("the board lists no more; give --limit %d if they are enough", mostNames))
			}
			a.console.Warn("%s", part)
			return nil
		}})
	a.console.LimitFlag(c, &limit, "limit", mostNames, "list at most this many names, those that were seen last")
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
	view.SetList(append(jsonform.Who(rev, answer), jsonform.RetryWaits(answer.GetRetryWaits(), a.console.Worded)...), "agents")
	// The notes are deferred so that they follow the tables.
	defer a.noteWaits(answer.GetRetryWaits())
	out, processes := a.console.Out, processTable(answer.GetRows())
	if err := out.Print(view); err != nil {
		return err
	}
	if out.Machine() || out.NoHeaders || len(processes.Rows) == 0 {
		return nil
	}
	return out.Print(render.View{Table: processes})
}

// noteWaits writes to standard error, because scripts read the tables.
func (a *app) noteWaits(waits *wirepb.RetryWaits) {
	if a.console.Out.Machine() {
		return
	}
	for _, w := range waits.GetGroups() {
		a.console.Warn("waiting: %s", queuetext.Waiting(w))
		a.console.Warn("  %s", queuetext.LastFailure(w))
		a.console.Warn("  %s", a.console.Worded(queuetext.HowToEnd(w)))
	}
	if n := waits.GetUnlisted(); n > 0 {
		a.console.Suggest("note: this leaves out $n of the items that will be tried again; to see all: {failures $pattern}", n, "**")
	}
}

// processTable has a row for each running attempt. A process gets a row of its own if it is in trouble, or if none of those
// attempts runs in it.
func processTable(names []*wirepb.WhoRow) *render.Table {
	t := &render.Table{Title: "\nProcesses:", Columns: slices.Concat(render.Cols("NAME"), cli.ProcessColumns(), render.Cols("AGE", "ITEM", "NOTE"))}
	for _, name := range names {
		add := func(p *boardpb.Process, running *wirepb.AttemptRow, age string, note render.Cell) {
			t.Rows = append(t.Rows, slices.Concat([]render.Cell{{Text: name.Name}}, cli.ProcessCells(p, running),
				[]render.Cell{{Text: age}, {Text: running.GetKey()}, note}))
		}
		var note render.Cell
		// The answer lists only the first few items of a name. So a process that shows no item may still be at work.
		if name.Held > uint64(len(name.Items)) {
			note.Text = "claims lists any items of this one"
		}
		for _, row := range name.Processes {
			runsHere := func(running *wirepb.AttemptRow) bool {
				return running.Process.GetHost() == row.Process.GetHost() && running.Process.GetPid() == row.Process.GetPid()
			}
			if trouble := queuetext.Trouble(row); trouble != "" {
				add(row.Process, nil, "", render.Cell{Text: trouble, Style: render.Bad})
			} else if !slices.ContainsFunc(name.Running, runsHere) {
				add(row.Process, nil, "", note)
			}
		}
		for _, running := range name.Running {
			add(running.Process, running, render.Duration(running.RanMs), render.Cell{Text: queuetext.Latest(running)})
		}
	}
	return t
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
