package boards

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

// memberCommand groups the verbs of those who share the files of a board.
func (a *app) memberCommand() *cobra.Command {
	return cli.Noun("member", "Members: who works on the board, since when, and how it ended",
		a.memberStartCommand(), a.memberEndCommand(), a.memberListCommand())
}

// member registers a member and prints the answer.
func (a *app) member(ctx context.Context, did string, cmd *boardpb.Command) error {
	r, err := a.remote.Apply(ctx, cmd)
	if err != nil {
		return err
	}
	return a.console.PrintResult(r, did+" "+strings.TrimPrefix(r.GetKey(), "member:"))
}

func (a *app) memberStartCommand() *cobra.Command {
	var polls bool
	c := cli.Leaf(cli.Verb{Use: "start [NAME]", Short: "Say that a member works on the board; without a name, you",
		Long: "It counts as at work while it has a loop open (raftboard loop open --as NAME) that does not wait: once nobody is, who waits\n" +
			"is told that nobody will change anything.",
		Examples: [2]string{`raftboard member start --as scout`, `raftboard member start scout --poll --as lead`},
		Args:     cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.MemberStart{Name: cli.First(args), Polls: polls}
			return a.member(ctx, "started", &boardpb.Command{Op: &boardpb.Command_MemberStart{MemberStart: op}})
		}})
	c.Flags().BoolVar(&polls, "poll", false, "it looks by itself and is given no notices")
	return c
}

func (a *app) memberEndCommand() *cobra.Command {
	var status string
	c := cli.Leaf(cli.Verb{Use: "end [NAME]", Short: "Say that a member ended, and how",
		Examples: [2]string{`raftboard member end --as scout`, `raftboard member end scout --status failed --as lead`},
		Args:     cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.MemberEnd{Name: cli.First(args), Status: status}
			return a.member(ctx, "ended", &boardpb.Command{Op: &boardpb.Command_MemberEnd{MemberEnd: op}})
		}})
	c.Flags().StringVar(&status, "status", "completed", "one word that others may be told")
	return c
}

func (a *app) memberListCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "Who takes part: members, and guests who hold a loop or wrote",
		Long:     membersLong,
		Examples: [2]string{`raftboard member list`, `raftboard member list -o json`},
		Args:     cobra.NoArgs,
		Run:      func(ctx context.Context, _ []string) error { return a.printMembers(ctx) }})
}

// membersLong says what printMembers prints.
const membersLong = "Of each member: writes of files it sent, and of these delivered, which were applied; files it read, notices it got, how long\n" +
	"it waited and was idle, and what was refused. A guest was never said to work here (raftboard member start). notify_unwired: it\n" +
	"goes on without asking for notices (raftboard files notice). tools_unwired: it never asked for its tools. A member is\n" +
	"gone when its last loop has ended, and running again when it opens another."

// printMembers is also what stats --members shows (SPEC SM-48).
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
