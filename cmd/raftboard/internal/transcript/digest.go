package transcript

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

func (a *app) digestCommand() *cobra.Command {
	var file, hash string
	q, o := &wirepb.PlanQuery{}, &boardpb.PostDigest{}
	c := cli.Leaf(cli.Verb{Use: "digest [TEXT]", Short: "Sum up the oldest part of a conversation (digester); without a text, show which part is due",
		Long: "The messages stay, and so does what follows from them: a reader is shown the digest in their place. --from, --through and\n" +
			"--hash are those of the plan, which is printed without a text; --fenced prints what to sum up.",
		Examples: [2]string{`raftboard transcript digest --fenced`, `raftboard transcript digest 'The cache was slow; it was replaced.' --from 1 --through 60 --hash $HASH`},
		Args:     cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) (err error) {
			if len(args) == 0 && file == "" {
				return a.planDigest(ctx, q)
			}
			if o.Text, err = cli.ReadText(args, file, a.console.In.Text); err != nil {
				return err
			}
			if o.SourceHash, err = hex.DecodeString(hash); err != nil || hash == "" {
				return exitcode.Usagef("raftboard transcript digest   prints it", "--hash names what the text was made from")
			}
			o.Desk, o.Thread = q.Desk, q.Thread
			r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_PostDigest{PostDigest: o}})
			if err != nil {
				return err
			}
			return a.console.PrintResult(r, fmt.Sprintf("posted %s  rev %d", r.GetKey(), r.GetRev()))
		}})
	c.Flags().Uint64Var(&o.From, "from", 0, "the first message that it stands for")
	c.Flags().Uint64Var(&o.Through, "through", 0, "the last one")
	c.Flags().StringVar(&hash, "hash", "", "of what it was made from")
	c.Flags().StringVar(&file, "file", "", "read the text from this file (- is standard input)")
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "of this thread (default: of the channel)")
	c.Flags().BoolVar(&q.Text, "fenced", false, "print what to sum up, as text for an agent")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "8 to 64 random letters and digits for the tags of --fenced")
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
		a.console.Suggest("raftboard transcript digest TEXT --from %d --through %d --hash %s%s", plan.GetFrom(), plan.GetThrough(), hash, conversationFlags(q.Desk, q.Thread))
	}
	return a.console.Out.Print(view)
}

func (a *app) resolveCommand() *cobra.Command {
	var atRev uint64
	var window uint32
	q := &wirepb.CitationQuery{Window: &window}
	c := cli.Leaf(cli.Verb{Use: "resolve N", Short: "What ^N means to whoever was shown a conversation",
		Long: "One of: message (it was shown), outside_window, digested (by the digest that is named), superseded (by the message that is\n" +
			"named), event, other_conversation, never_existed. --raw prints the message too, wherever it is.",
		Examples: [2]string{`raftboard transcript resolve 17`, `raftboard transcript resolve 17 --desk ops --raw -o json`},
		Args:     cobra.ExactArgs(1),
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
	c.Flags().BoolVar(&q.Raw, "raw", false, "with the message")
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "to whoever was shown this thread")
	c.Flags().Uint64Var(&q.Before, "before", 0, "up to this message")
	c.Flags().Uint32Var(&window, "window", 30, "so many messages of it")
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}
