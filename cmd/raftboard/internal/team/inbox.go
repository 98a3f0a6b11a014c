package team

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// inboxPage is the most messages that a node gives in one answer.
const inboxPage = 200

type inboxFlags struct {
	client.InboxOptions
	peek, all bool
	after     uint64
}

func (a *app) inboxCommand() *cobra.Command {
	var f inboxFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "inbox", Short: "Read your new messages, or the open questions to a person",
		Long: `Your inbox holds the messages that mention your name, and the replies to your messages. inbox prints
the unread ones, the oldest first, and then marks them as read. It marks nothing if its output
is closed early, nor with --peek, --all, --after, --of, --questions or -o name. It exits with 124 if
--wait runs out.

In a job, it holds all messages to the job's item, and those to your name or to all since the
attempt began. With --loop, it also holds those to the items of that loop.`,
		Example: `raftboard send bob 'The API is merged.' --as ada
raftboard inbox --wait 5m --as bob
raftboard inbox --questions`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			afterGiven := c.Flags().Changed("after")
			switch {
			case f.Wait < 0:
				return exitcode.Usagef("--wait 5m", "--wait %v is negative", f.Wait)
			case f.Questions && (f.all || f.Name != ""):
				return exitcode.Usagef(a.console.Hint("{inbox --of human --all} shows the answered questions too"), "--questions excludes --all and --of")
			case f.all && afterGiven:
				return exitcode.Usagef("leave out one of them", "--all excludes --after")
			case f.all || afterGiven:
				f.After = &f.after
			}
			if err := cli.CheckLimit(f.Limit); err != nil {
				return err
			}
			return a.inbox(ctx, f)
		}})
	c.Flags().DurationVar(&f.Wait, "wait", 0, "wait this long if there is no message yet (default: do not wait)")
	c.Flags().BoolVar(&f.peek, "peek", false, "leave the messages unread for now")
	c.Flags().BoolVar(&f.all, "all", false, "also show the messages that you have read")
	c.Flags().Uint64Var(&f.after, "after", 0, "show the messages after this number, whether read or not")
	c.Flags().BoolVar(&f.Questions, "questions", false, "show the messages to human that no person has answered")
	c.Flags().StringVar(&f.Name, "of", "", "show the inbox of this name instead of your own")
	a.console.LimitFlag(c, &f.Limit, "limit", inboxPage, "show at most this many messages")
	cli.CompleteFlag(c, "of", a.completeNames)
	return c
}

func (a *app) inbox(ctx context.Context, f inboxFlags) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	if own := a.ownInbox(); f.Name == "" && !f.Questions {
		// The caller's own inbox also holds the messages to its job's item, or to the items that its loop holds.
		f.Job, f.HeldBy = own.Job, own.HeldBy
		f.AfterHeld = f.After
	}
	atOnce := f.InboxOptions
	// The first read does not wait. A waiting read keeps trying through an outage, so it would hide a wrong address.
	atOnce.Wait = 0
	got, rev, err := readInbox(ctx, b, atOnce)
	if err == nil && len(got.GetRows()) == 0 && f.Wait > 0 {
		got, rev, err = readInbox(ctx, b, f.InboxOptions)
	}
	if err == nil && !a.console.Out.Machine() {
		err = quoteQuestions(ctx, b, got.Rows)
	}
	if err != nil {
		return cli.Refused(err)
	}
	// A job asks a person by posting an item, which is in no inbox. So a note mentions such questions.
	if f.Questions && !a.console.Out.Machine() {
		if asked := a.console.AskedText(ctx, b, "**"); asked != "" {
			defer a.console.Warn("%s", asked)
		}
	}
	empty := "no new messages"
	switch {
	case f.Questions:
		empty = "no open questions"
	case f.After != nil:
		empty = "no messages"
	}
	rows := got.GetRows()
	if len(rows) == 0 && f.Wait > 0 {
		return &exitcode.Refused{Result: &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Message: fmt.Sprintf("%s within %v", empty, f.Wait)}}
	}
	var askers []string
	if f.Questions && !a.console.Out.Machine() {
		for _, row := range rows {
			askers = append(askers, row.GetMessage().GetAuthor().GetId())
		}
	}
	view := messagesView(jsonform.Inbox(rev, got), rows, empty, absent(ctx, b, askers))
	if len(rows) == 0 {
		return a.console.Out.Print(view)
	}
	last := numberOf(rows[len(rows)-1])
	howToGoOn := "repeat the command"
	readsOwnUnread := !f.Questions && f.Name == "" && f.After == nil
	if f.peek || !readsOwnUnread || a.console.Out.Form == render.FormName {
		// Nothing is marked as read, so the same command would show the same messages again.
		howToGoOn = fmt.Sprintf("continue with --after %d", last)
		err = a.console.Out.Print(view)
	} else {
		err = a.deliver(view, func() error {
			_, err := cli.Settled(b.MarkPageRead(ctx, got, last))
			return err
		})
	}
	if err != nil {
		return err
	}
	if got.GetMore() > 0 && uint32(len(rows)) < f.Limit { // see readInbox
		return cli.Incomplete("there are more messages than one read of the held items' inboxes gives", howToGoOn)
	}
	if got.GetMore() > 0 {
		a.console.Warn("there are more messages: %s", howToGoOn)
	}
	if f.Questions && !a.console.Out.Machine() {
		if len(rows) == 1 {
			a.console.Suggest("to answer: {reply $number --person}", last)
		} else {
			a.console.Suggest("to answer message N: {reply N --person}")
		}
	}
	return nil
}

// readInbox joins pages until it has opts.Limit messages or all of them.
func readInbox(ctx context.Context, b *client.Board, opts client.InboxOptions) (all *wirepb.InboxAnswer, rev uint64, err error) {
	all = &wirepb.InboxAnswer{}
	limit := opts.Limit // for all pages together
	for {
		opts.Limit = min(limit-uint32(len(all.Rows)), inboxPage)
		page, read, err := b.Inbox(ctx, opts)
		if err != nil {
			return nil, 0, err
		}
		all.Rows = append(all.Rows, page.GetRows()...)
		all.More, all.ReadThrough = page.GetMore(), page.GetReadThrough()
		all.Job, all.Held = page.GetJob(), page.GetHeld()
		isComplete := all.More == 0 || len(page.GetRows()) == 0 || uint32(len(all.Rows)) >= limit
		// The inbox of each held item has a read position of its own, so one number cannot continue such a page.
		if isComplete || len(all.Held) > 0 {
			return all, read.Rev, nil
		}
		opts.Wait = 0
		opts.After = new(numberOf(all.Rows[len(all.Rows)-1]))
		opts.AfterHeld = opts.After
	}
}

func numberOf(row *wirepb.ProjectRow) uint64 { return row.GetMessage().GetSequence() }

// messagesView shows each message in full under a heading. The text is indented, so that it cannot pass for a heading.
// The parameter gone lists the authors who have left the board.
func messagesView(whole jsonform.Object, rows []*wirepb.ProjectRow, empty string, gone []string) render.View {
	view := render.View{Text: empty}
	view.SetList(whole, "messages")
	var text strings.Builder
	for _, row := range rows {
		view.Names = append(view.Names, cli.Num(numberOf(row)))
		text.WriteString(heading(row, gone) + "\n")
		content := strings.TrimRight(strings.ReplaceAll(row.GetMessage().GetContent(), "\r\n", "\n"), "\n")
		for line := range strings.SplitSeq(content, "\n") {
			text.WriteString("  " + render.Safe(strings.ReplaceAll(line, "\t", "    ")) + "\n")
		}
	}
	if len(rows) > 0 {
		view.Text = text.String()
	}
	return view
}

func heading(row *wirepb.ProjectRow, gone []string) string {
	m := row.GetMessage()
	text := fmt.Sprintf("message %d from %s", m.GetSequence(), m.GetAuthor().GetId())
	if m.GetAuthor().GetKind() == boardpb.AuthorKind_AUTHOR_KIND_PERSON {
		text += " (a person)"
	}
	if slices.Contains(gone, m.GetAuthor().GetId()) {
		text += " (gone)"
	}
	if m.GetFromItem() != nil {
		text += ", working on " + m.FromItem.Key
	}
	if m.GetParent() > 0 {
		text += fmt.Sprintf(", in reply to %d", m.GetParent())
	}
	if by := row.GetSupersededBy(); by > 0 {
		text += fmt.Sprintf(", superseded by %d", by)
	}
	if by := row.GetArchivedBy(); by > 0 {
		text += fmt.Sprintf(", archived under digest %d", by)
	}
	if mark := jsonform.MarkWord(row.GetMark()); mark != "" {
		text += ", " + mark
	}
	return render.Safe(text) + "  " + render.Time(m.GetWallMs())
}
