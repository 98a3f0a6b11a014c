package transcript

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

type app struct {
	g       *cli.Globals
	console *cli.Console
	remote  *cli.Remote
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote}
	return []*cobra.Command{a.transcriptCommand()}
}

// transcriptCommand groups the verbs of what is said on a board.
func (a *app) transcriptCommand() *cobra.Command {
	return cli.Noun("transcript", "What agents and people say to each other, and what they argue for",
		a.postMessageCommand(), a.showCommand(), a.threadsCommand(),
		a.deltaCommand(), a.acceptCommand(), a.stateCommand(),
		a.digestCommand(), a.resolveCommand(), a.archiveCommand(),
		a.standingsCommand(), a.directoryCommand(), a.bidsCommand())
}

func (a *app) postMessageCommand() *cobra.Command {
	var file string
	var to uint64
	o := &boardpb.Post{}
	c := cli.Leaf(cli.Verb{Use: "post TEXT", Short: "Say something on a desk; --to answers an earlier message",
		Long: "A line that begins with !propose, !support, !object, !refute, !evidence, !question, !commit, !defer or !supersede takes\n" +
			"part in the deliberation: !support #TOPIC >ANSWERED ^CITED text. @NAME tells somebody: watch --to NAME.",
		Examples: [2]string{`raftboard transcript post '!propose #cache put a cache before it' --as scout`,
			`raftboard transcript post --file report.md --to 17 --desk ops --cite facts/latency@3`},
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			text, err := cli.ReadText(args, file, a.console.In.Text)
			if err != nil {
				return err
			}
			o.Content = text
			r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_Post{Post: jsonform.Answering(o, to)}})
			if err != nil {
				return err
			}
			a.console.WarnUncounted(r)
			return a.console.PrintResult(r, fmt.Sprintf("posted %s  rev %d", r.GetKey(), r.GetRev()))
		}})
	c.Flags().Uint64Var(&to, "to", 0, "the number of the message that this one answers")
	c.Flags().StringVar(&file, "file", "", "read the text from this file (- is standard input)")
	c.Flags().StringVar(&o.Label, "label", "", "the name you are shown by, beside your own")
	c.Flags().BoolVar(&o.Person, "person", false, "you are no agent: what you say moves no standings")
	deskFlag(c, &o.Desk)
	cli.CiteFlag(c.Flags(), &o.Cites)
	return c
}

func deskFlag(c *cobra.Command, desk *string) {
	c.Flags().StringVar(desk, "desk", "", "the desk it is said on (default: General)")
}

// conversationFlags repeats a conversation in a suggested command. The node has checked the desk's name.
func conversationFlags(desk string, thread uint64) (flags string) {
	if desk != "" {
		flags = " --desk " + desk
	}
	if thread > 0 {
		flags += " --thread " + cli.Num(thread)
	}
	return flags
}

func (a *app) showCommand() *cobra.Command {
	var atRev uint64
	var window uint32
	var accept bool
	q := &wirepb.ProjectQuery{}
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "show", Short: "What was said last on a desk, or in a thread",
		Long: "Of a desk: what opens a thread, and the first reply to it. --thread N shows a message and what answers it. --fenced\n" +
			"prints it for an agent, between tags: put that into a user's or a tool's message, never into a system prompt.",
		Examples: [2]string{`raftboard transcript show --desk ops --window 100`, `raftboard transcript show --thread 17 --fenced`},
		Args:     cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			if c.Flags().Changed("window") {
				q.Window = &window
			}
			got, read, err := b.Project(ctx, q, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			defer a.console.SayRev(read.Rev)
			if err := a.printSaid(got, read.Rev); err != nil || !accept {
				return err
			}
			return a.acceptShown(ctx, got.GetToken(), true)
		})})
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "this message, and what answers it")
	c.Flags().Uint64Var(&q.Before, "before", 0, "only what was said before this message")
	c.Flags().Uint32Var(&window, "window", 30, "the newest so many, at most 512")
	c.Flags().BoolVar(&accept, "accept", false, "once it is printed: from now on 'transcript delta' shows what is new")
	c.Flags().BoolVar(&q.Raw, "raw", false, "every message of the desk, events too")
	c.Flags().BoolVar(&q.Sidecar, "sidecar", false, "with -o json: the traces, mentions and parts of each")
	c.Flags().BoolVar(&q.Text, "fenced", false, "as text for an agent")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "8 to 64 random letters and digits for the tags of --fenced")
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}

func (a *app) printSaid(got *wirepb.ProjectAnswer, rev uint64) error {
	view := saidView(got.GetRows(), got.GetText(), "nothing was said")
	view.SetList(jsonform.Conversation(rev, got), "messages")
	if got.GetOldestIncluded() > 0 && got.GetTruncation() != wirepb.Truncation_TRUNCATION_NONE {
		a.console.Warn("more was said before: --before %d", got.GetOldestIncluded())
	}
	return a.console.Out.Print(view)
}

// saidView shows messages as a table, or as the text for an agent if there is one.
func saidView(rows []*wirepb.ProjectRow, text, empty string) render.View {
	view := render.View{Text: text}
	table := &render.Table{Columns: render.Cols("MESSAGE", "TO", "TIME", "AUTHOR", "REPLIES", "NOTE", "SAYS"), Empty: empty}
	for _, row := range rows {
		m, note := row.GetMessage(), jsonform.MarkWord(row.GetMark())
		if by := row.GetSupersededBy(); by > 0 {
			note = "superseded by " + cli.Num(by)
		}
		if d := row.GetDigest(); d != nil {
			note = fmt.Sprintf("for %d to %d", d.GetFrom(), d.GetThrough())
		}
		view.Names = append(view.Names, cli.Num(m.GetSequence()))
		table.Row(cli.Num(m.GetSequence()), someNum(m.GetParent()), render.Time(m.GetWallMs()), m.GetAuthor().GetId(), someNum(row.GetReplies()), note, m.GetContent())
	}
	if text == "" {
		view.Table = table
	}
	return view
}

// someNum leaves out a zero that stands for none.
func someNum(n uint64) string {
	if n == 0 {
		return ""
	}
	return cli.Num(n)
}

func (a *app) threadsCommand() *cobra.Command {
	var limit uint32
	q := &wirepb.ThreadsQuery{Limit: &limit}
	c := cli.Leaf(cli.Verb{Use: "threads", Short: "The threads of a desk that were answered last",
		Examples: [2]string{`raftboard transcript threads --desk ops`, `raftboard transcript show --thread "$(raftboard transcript threads -o name | head -1)"`},
		Args:     cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			page, read, err := b.ThreadPage(ctx, q, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Empty: "no thread was answered",
				Columns: render.Cols("THREAD", "BY", "REPLIES", "LATEST", "BY", "TIME", "BEGINS")}}
			for _, t := range page.GetThreads() {
				view.Names = append(view.Names, cli.Num(t.GetRoot()))
				view.Table.Row(cli.Num(t.GetRoot()), t.GetAuthor(), cli.Num(t.GetReplies()), cli.Num(t.GetLatest()), t.GetLatestAuthor(),
					render.Time(t.GetLatestWallMs()), strconv.Quote(t.GetOpening()))
			}
			view.SetList(jsonform.Threads(read.Rev, page), "threads")
			if page.GetNext() > 0 {
				a.console.Warn("more threads were answered earlier: --before %d", page.GetNext())
			}
			return a.console.Out.Print(view)
		})})
	c.Flags().Uint32Var(&limit, "limit", 5, "at most this many, and at most 50")
	c.Flags().Uint64Var(&q.Before, "before", 0, "only threads whose latest reply is before this message")
	deskFlag(c, &q.Desk)
	return c
}
