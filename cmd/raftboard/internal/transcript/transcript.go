package transcript

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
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

// transcriptCommand groups the commands about a board's messages.
func (a *app) transcriptCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "transcript", Short: "Exchange messages between agents, and reach decisions",
		Long: `Messages are numbered, and belong to a desk, which is a named channel. A message and its replies
form a thread.`,
		Example: `raftboard transcript post "The cache is slow." --as scout
raftboard transcript show`},
		a.postMessageCommand(), a.showCommand(), a.threadsCommand(),
		a.deltaCommand(), a.acceptCommand(), a.stateCommand(),
		a.digestCommand(), a.resolveCommand(), a.archiveCommand(),
		a.standingsCommand(), a.directoryCommand(), a.bidsCommand())
}

func (a *app) postMessageCommand() *cobra.Command {
	var file string
	var to uint64
	o := &boardpb.Post{}
	c := cli.Leaf(cli.Verb{Use: "post TEXT", Short: "Post a message or a reply",
		Long: `@NAME notifies that agent. A line that starts with !propose, !support, !object, !refute, !evidence,
!question, !commit, !defer or !supersede counts towards the standings. In it, #TOPIC names the
topic, ^N cites message N as grounds, and >N responds to message N. A mistake in such a line
refuses the message.`,
		Example: `raftboard transcript post '!propose #cache add a cache, @lead' --as scout
raftboard transcript post 'How large?' --to 1 --as lead`,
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
			a.console.WarnOfWrite(r)
			return a.console.PrintResult(r, fmt.Sprintf("posted %s  rev %d", r.GetKey(), r.GetRev()))
		}})
	c.Flags().Uint64Var(&to, "to", 0, "reply to the message with this number")
	cli.TextFileFlag(c.Flags(), &file)
	c.Flags().StringVar(&o.Label, "label", "", "show this name beside your own")
	c.Flags().BoolVar(&o.Person, "person", false, "post as a person, whose messages do not count in the standings")
	deskFlag(c, &o.Desk)
	cli.CiteFlag(c.Flags(), &o.Cites)
	return c
}

func deskFlag(c *cobra.Command, desk *string) {
	c.Flags().StringVar(desk, "desk", "", "use the desk with this name (default: General)")
}

// threadWord is a thread as the argument of a hint. It is empty for a whole desk, which leaves --thread out.
func threadWord(thread uint64) string {
	if thread == 0 {
		return ""
	}
	return cli.Num(thread)
}

func (a *app) showCommand() *cobra.Command {
	var atRev uint64
	var window uint32
	var accept bool
	q := &wirepb.ProjectQuery{}
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "show", Short: "Show the latest messages of a desk or a thread",
		Long: `For a desk, it shows the first message and first reply of each thread. Put the output of --fenced in
a user or tool message, never in a system prompt. That output has 30 messages in a pipe too.`,
		Example: `raftboard transcript show --window 100`,
		Args:    cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			if c.Flags().Changed("window") {
				q.Window = &window
			}
			got, read, err := readConversation(ctx, b, q, window, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			defer a.console.SayRev(read.Rev)
			if err := a.printSaid(got, read.Rev); err != nil || !accept {
				return err
			}
			return a.acceptShown(ctx, got.GetToken(), accept)
		})})
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "show this message and its replies")
	c.Flags().Uint64Var(&q.Before, "before", 0, "show only messages before this number")
	a.console.LimitFlag(c, &window, "window", 30, "show this many of the newest messages, with --fenced up to 512")
	c.Flags().BoolVar(&accept, "accept", false, "mark the messages as read, so that transcript delta continues from here")
	c.Flags().BoolVar(&q.Raw, "raw", false, "show every message of the desk, including events")
	c.Flags().BoolVar(&q.Sidecar, "sidecar", false, "with -o json, include each message's deliberation lines, mentions and parts")
	c.Flags().BoolVar(&q.Text, "fenced", false, "print text for a model, with tags around what other agents wrote")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "mark the tags around the text with these 8 to 64 random letters and digits")
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}

// conversationPage is the most messages that a node gives in one answer.
const conversationPage = 512

// readConversation reads the newest page of a conversation. If the window is larger, it puts earlier pages in front of that.
// The text for a model is made by a node, so it is always one page.
func readConversation(ctx context.Context, b *client.Board, q *wirepb.ProjectQuery, window uint32, opts client.ReadOptions) (*wirepb.ProjectAnswer, client.Read, error) {
	if window <= conversationPage || q.Text {
		return b.Project(ctx, q, opts)
	}
	q.Window = &window
	all, at, err := b.Project(ctx, q, opts)
	if err != nil {
		return nil, at, err
	}
	pages := [][]*wirepb.ProjectRow{all.Rows}
	missing := int64(window) - int64(len(all.Rows))
	for missing > 0 && all.Truncation != wirepb.Truncation_TRUNCATION_NONE && all.OldestIncluded > 0 {
		q.Before, q.Window = all.OldestIncluded, new(uint32(missing))
		page, _, err := b.Project(ctx, q, opts)
		if err != nil {
			return nil, at, err
		}
		pages = append(pages, page.Rows)
		missing -= int64(len(page.Rows))
		all.Truncation, all.OldestIncluded = page.Truncation, cmp.Or(page.OldestIncluded, all.OldestIncluded)
	}
	slices.Reverse(pages)
	all.Rows = slices.Concat(pages...)
	return all, at, nil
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
		m := row.GetMessage()
		note := jsonform.MarkWord(row.GetMark())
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
	q := &wirepb.ThreadsQuery{}
	c := cli.Leaf(cli.Verb{Use: "threads", Short: "List the threads with the latest replies",
		Example: `raftboard transcript threads`,
		Args:    cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			page, read, err := readThreads(ctx, b, q, limit, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Empty: "no thread was answered",
				Columns: render.Cols("THREAD", "BY", "REPLIES", "LATEST", "BY", "TIME", "BEGINS")}}
			for _, t := range page.GetThreads() {
				a.console.WarnOfMark(t.GetMark())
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
	a.console.LimitFlag(c, &limit, "limit", 5, "list at most this many threads")
	c.Flags().Uint64Var(&q.Before, "before", 0, "list only threads whose latest reply precedes this message")
	deskFlag(c, &q.Desk)
	return c
}

// readThreads joins pages until it has limit threads or all of them.
func readThreads(ctx context.Context, b *client.Board, q *wirepb.ThreadsQuery, limit uint32, opts client.ReadOptions) (*wirepb.ThreadsAnswer, client.Read, error) {
	q.Limit = &limit
	all, at, err := b.ThreadPage(ctx, q, opts)
	for all.GetNext() > 0 && uint32(len(all.Threads)) < limit {
		q.Before, q.Limit = all.Next, new(limit-uint32(len(all.Threads)))
		page, _, err := b.ThreadPage(ctx, q, opts)
		if err != nil {
			return nil, at, err
		}
		all.Threads, all.Next = append(all.Threads, page.Threads...), page.Next
	}
	return all, at, err
}
