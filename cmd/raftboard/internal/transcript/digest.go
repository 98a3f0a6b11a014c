package transcript

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) digestCommand() *cobra.Command {
	var file, hash string
	q, o := &wirepb.PlanQuery{}, &boardpb.PostDigest{}
	c := cli.Leaf(cli.Verb{Use: "digest [TEXT]", Short: "Summarize old messages, or show which ones are due",
		Long: `Without TEXT, it prints the range that is due and its hash. With TEXT, a caller with the digester
role posts the summary, which readers then see in place of that range.`,
		Example: `raftboard transcript digest --fenced`,
		Args:    cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) (err error) {
			if len(args) == 0 && file == "" {
				return a.planDigest(ctx, q)
			}
			if o.Text, err = cli.ReadText(args, file, a.console.In.Text); err != nil {
				return err
			}
			if o.SourceHash, err = hex.DecodeString(hash); err != nil || hash == "" {
				return exitcode.Usagef(a.console.Hint("{transcript-digest}   prints it"), "--hash names what the text was made from")
			}
			o.Desk, o.Thread = q.Desk, q.Thread
			r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_PostDigest{PostDigest: o}})
			if err != nil {
				return err
			}
			return a.console.PrintResult(r, fmt.Sprintf("posted %s  rev %d", r.GetKey(), r.GetRev()))
		}})
	c.Flags().Uint64Var(&o.From, "from", 0, "the first message that the summary covers")
	c.Flags().Uint64Var(&o.Through, "through", 0, "the last message that the summary covers")
	c.Flags().StringVar(&hash, "hash", "", "the hash of that range, as printed without TEXT")
	cli.TextFileFlag(c.Flags(), &file)
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "summarize the thread of this message (default: the desk)")
	c.Flags().BoolVar(&q.Text, "fenced", false, "print the messages that are due, as text for a model")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "mark the tags around the text with these 8 to 64 random letters and digits")
	deskFlag(c, &q.Desk)
	return c
}

func (a *app) planDigest(ctx context.Context, q *wirepb.PlanQuery) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	plan, read, err := b.PlanDigest(ctx, q, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	hash := hex.EncodeToString(plan.GetSourceHash())
	view := render.View{Text: plan.GetText(), Object: render.From(jsonform.DigestPlan(read.Rev, plan))}
	if plan.GetText() == "" {
		view.Table = &render.Table{Columns: render.Cols("DUE", "FROM", "THROUGH", "MESSAGES", "HASH"), Empty: "there is nothing to sum up: the newest 30 messages stay as they are"}
		if plan.GetRows() > 0 {
			view.Table.Row(strconv.FormatBool(plan.GetDue()), cli.Num(plan.GetFrom()), cli.Num(plan.GetThrough()), cli.Num(plan.GetRows()), hash)
		}
	}
	if plan.GetRows() > 0 {
		a.console.Suggest("{transcript-store-digest $from $through $hash $desk $thread}", plan.GetFrom(), plan.GetThrough(), hash, q.Desk, threadWord(q.Thread))
	}
	return a.console.Out.Print(view)
}

func (a *app) resolveCommand() *cobra.Command {
	var atRev uint64
	var window uint32
	q := &wirepb.CitationQuery{Window: &window}
	c := cli.Leaf(cli.Verb{Use: "resolve N", Short: "Show what a citation ^N refers to for a reader",
		Long: `The answer is message, outside_window, digested, superseded, event, other_conversation or
never_existed.`,
		Example: `raftboard transcript post "The cache is slow." --as scout
raftboard transcript resolve 1 --raw`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) (err error) {
			if q.Sequence, err = strconv.ParseUint(args[0], 10, 64); err != nil {
				return exitcode.Usagef("the number of a message", "%q is none", args[0])
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			got, read, err := b.ResolveCitation(ctx, q, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			meaning := exitcode.EnumWord(got.GetMeaning().String(), "MEANING_")
			view := render.View{Text: meaning, Object: render.From(jsonform.Citation(read.Rev, got))}
			if got.GetBy() > 0 {
				view.Text += fmt.Sprintf(" by msg:%d", got.GetBy())
			}
			if got.GetArchived() {
				view.Text += " (archived)"
			}
			if row := got.GetRow(); row != nil {
				view.Text += "\n" + row.GetMessage().GetContent()
			}
			return a.console.Out.Print(view)
		}})
	c.Flags().BoolVar(&q.Raw, "raw", false, "also print the message itself")
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "answer for a reader of this thread (default: of the desk)")
	c.Flags().Uint64Var(&q.Before, "before", 0, "answer for a reader of the messages before this number")
	c.Flags().Uint32Var(&window, "window", 30, "answer for a reader of this many messages")
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}
