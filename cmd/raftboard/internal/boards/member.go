package boards

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// memberCommand groups the commands about members: the agents that have registered on a board.
func (a *app) memberCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "member", Short: "Register agents, and see who is at work",
		Long: `A member is an agent that has registered on the board. "raftboard wait" tells others when it ends.`,
		Example: `raftboard member start scout
raftboard member list`},
		a.memberStartCommand(), a.memberEndCommand(), a.memberListCommand())
}

// member sends a member's start or end, and prints the answer.
func (a *app) member(ctx context.Context, did string, cmd *boardpb.Command) error {
	r, err := a.remote.Apply(ctx, cmd)
	if err != nil {
		return err
	}
	return a.console.PrintResult(r, did+" "+strings.TrimPrefix(r.GetKey(), "member:"))
}

func (a *app) memberStartCommand() *cobra.Command {
	var polls bool
	c := cli.Leaf(cli.Verb{Use: "start [NAME]", Short: "Register a member; without NAME, yourself",
		Long:    `A member counts as at work while it has an open loop that is not waiting.`,
		Example: `raftboard member start scout`,
		Args:    cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.MemberStart{Name: cli.First(args), Polls: polls}
			return a.member(ctx, "started", &boardpb.Command{Op: &boardpb.Command_MemberStart{MemberStart: op}})
		}})
	c.Flags().BoolVar(&polls, "poll", false, "send the member no notices, because it checks for changes itself")
	return c
}

func (a *app) memberEndCommand() *cobra.Command {
	var status string
	c := cli.Leaf(cli.Verb{Use: "end [NAME]", Short: "Record that a member has ended; without NAME, yourself",
		Example: `raftboard member start scout
raftboard member end scout --status failed`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.MemberEnd{Name: cli.First(args), Status: status}
			return a.member(ctx, "ended", &boardpb.Command{Op: &boardpb.Command_MemberEnd{MemberEnd: op}})
		}})
	c.Flags().StringVar(&status, "status", "completed", "the one word that tells others how it ended")
	return c
}

func (a *app) memberListCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "List the members and their activity",
		Long: `A guest holds a loop or has written, but never registered. A member is gone while it has no loop
after its last one ended. notify_unwired means that it does not ask for notices, and tools_unwired
that it never asked for its tools.`,
		Example: `raftboard member list`,
		Args:    cobra.NoArgs,
		Run:     func(ctx context.Context, _ []string) error { return a.printMembers(ctx) }})
}

// printMembers serves both member list and stats --members.
func (a *app) printMembers(ctx context.Context) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	rows, read, err := b.Members(ctx, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	view := render.View{Table: &render.Table{Empty: "no members",
		Columns: render.Cols("MEMBER", "STATE", "SENT", "DELIVERED", "READ", "NOTIFIED", "WAITED", "IDLE", "REFUSED", "NOTE")}}
	for _, row := range rows {
		m := row.GetMember()
		view.Names = append(view.Names, m.GetName())
		var reasons []string
		for _, r := range m.GetRefusals() {
			reasons = append(reasons, cli.Num(r.GetCount())+" "+r.GetReason())
		}
		view.Table.Row(m.GetName(), jsonform.MemberState(m), cli.Num(m.GetSent()), cli.Num(m.GetDelivered()), cli.Num(m.GetRead()), cli.Num(m.GetNotices()),
			render.Duration(m.GetWaitMs()), render.Duration(m.GetIdleMs()),
			strings.Join(reasons, ", "), strings.Join(memberNotes(row, read.Wall), ", "))
	}
	view.SetList(jsonform.Members(read.Rev, rows), "members")
	return a.console.Out.Print(view)
}

func memberNotes(row *wirepb.MemberRow, now time.Time) (notes []string) {
	if row.GetLastAction() != "" {
		notes = append(notes, "last: "+row.GetLastAction()+" "+row.GetLastKey())
	}
	if n := row.GetOpenLoops(); n > 0 {
		notes = append(notes, "open loops: "+cli.Num(uint64(n)))
	}
	if seen := row.GetLastSeenWallMs(); seen > 0 {
		notes = append(notes, "last seen "+render.Duration(max(0, now.UnixMilli()-seen))+" ago")
	}
	if row.GetMember().GetPolls() {
		notes = append(notes, "polls")
	}
	if row.GetNotifyUnwired() {
		notes = append(notes, "notify_unwired")
	}
	if row.GetToolsUnwired() {
		notes = append(notes, "tools_unwired")
	}
	return notes
}
