package transcript

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

// accept commits what was shown. It belongs to a loop: without --loop to one of this call.
func (a *app) accept(ctx context.Context, token string) (*boardpb.Result, error) {
	return a.remote.ApplyInLoop(ctx, &boardpb.Command{Op: &boardpb.Command_CommitDelta{CommitDelta: &boardpb.CommitDelta{Token: token}}})
}

// acceptShown does that behind what was printed, where --accept was given, and else says how.
func (a *app) acceptShown(ctx context.Context, token string, now bool) error {
	switch {
	case token == "":
		return nil
	case now:
		_, err := a.accept(ctx, token)
		return err
	}
	a.console.Suggest("it is shown again until this is done: raftboard transcript accept %s", nextstep.Quote(token))
	return nil
}

func (a *app) deltaCommand() *cobra.Command {
	var now bool
	q := &wirepb.DeltaQuery{}
	c := cli.Leaf(cli.Verb{Use: "delta", Short: "What you were not yet shown of a conversation",
		Long: "It is the same again, and longer, until you accept it: do so once your agent has it. 'transcript show --accept' begins a\n" +
			"conversation. Of a desk a delta has what opens a thread, and the first reply to it; --thread N has all replies to N.",
		Examples: [2]string{`raftboard transcript delta --as scout --accept`, `raftboard transcript delta --thread 17 --fenced --as scout`},
		Args:     cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			got, read, err := b.Delta(ctx, q, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			if why := got.GetReinitialize(); why != wirepb.Reinitialize_REINITIALIZE_UNSPECIFIED {
				where := conversationFlags(q.Desk, q.Thread)
				hint := "raftboard transcript show --accept" + where
				if why == wirepb.Reinitialize_REINITIALIZE_GAP_TOO_LARGE {
					hint = "read it in pages with raftboard transcript delta --catch-up" + where + ", or skip to the newest messages with " + hint
				}
				return &exitcode.Error{Status: exitcode.State, Hint: hint,
					Msg: exitcode.EnumWord(why.String(), "REINITIALIZE_") + ": no delta can be given"}
			}
			view := saidView(got.GetRows(), got.GetText(), "nothing new was said")
			defer a.console.SayRev(read.Rev)
			view.SetList(jsonform.Delta(read.Rev, got), "messages")
			if err := a.console.Out.Print(view); err != nil {
				return err
			}
			if got.GetMore() {
				a.console.Warn("there is more: accept this, and ask again")
			}
			return a.acceptShown(ctx, got.GetToken(), now)
		})})
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "this message, and what answers it")
	c.Flags().Uint64Var(&q.Before, "before", 0, "up to this message, which you know")
	c.Flags().BoolVar(&q.CatchUp, "catch-up", false, "deliver a gap of more than 2,048 messages in pages, instead of refusing it")
	c.Flags().BoolVar(&now, "accept", false, "accept it once it is printed")
	c.Flags().BoolVar(&q.Text, "fenced", false, "as text for an agent")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "8 to 64 random letters and digits for the tags of --fenced")
	deskFlag(c, &q.Desk)
	return c
}

func (a *app) acceptCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "accept TOKEN", Short: "Accept what a delta or a conversation showed you",
		Long:     "Of two who accept one token one does; the other gets a conflict, exit 4, and asks for the delta again.",
		Examples: [2]string{`raftboard transcript accept General@17#40 --as scout`, `raftboard transcript accept "$(raftboard transcript delta -o json | jq -r .token)"`},
		Args:     cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			r, err := a.accept(ctx, args[0])
			if err != nil {
				return err
			}
			return a.console.PrintResult(r, fmt.Sprintf("accepted %s  rev %d", args[0], r.GetRev()))
		}})
}

func (a *app) stateCommand() *cobra.Command {
	var file, desk string
	var drop bool
	var thread, present uint64
	c := cli.Leaf(cli.Verb{Use: "state", Short: "Up to where you were shown which conversation, as JSON; or change that",
		Long: "At most 64 conversations are kept: --drop forgets one. --import takes over what was printed here, or the older form of one\n" +
			"conversation. --present N says that you know message N, as one of your own, so that no delta shows it.",
		Examples: [2]string{`raftboard transcript state --as scout > scout.json`, `raftboard transcript state --drop --desk ops --thread 17 --as scout`},
		Args:     cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			var r *boardpb.Result
			var err error
			switch {
			case drop:
				r, err = cli.Settled(b.DropConversation(ctx, desk, thread))
			case present > 0:
				r, err = cli.Settled(b.NotePresent(ctx, desk, thread, present))
			case file != "":
				r, err = a.importState(ctx, b, file)
			default:
				return a.printState(ctx, b)
			}
			if err != nil {
				return err
			}
			return a.console.PrintResult(r, fmt.Sprintf("done  rev %d", r.GetRev()))
		})})
	c.Flags().BoolVar(&drop, "drop", false, "forget the conversation")
	c.Flags().Uint64Var(&present, "present", 0, "you know this message")
	c.Flags().StringVar(&file, "import", "", "replace it all by what this file has (- is standard input)")
	c.Flags().Uint64Var(&thread, "thread", 0, "the thread of the desk (default: its channel)")
	c.MarkFlagsMutuallyExclusive("drop", "present", "import")
	deskFlag(c, &desk)
	return c
}

func (a *app) importState(ctx context.Context, b *client.Board, file string) (*boardpb.Result, error) {
	raw, err := a.console.In.Text(file)
	if err != nil {
		return nil, err
	}
	all, err := client.ParseWatermarks(raw)
	if err != nil {
		if mistake, known := errors.AsType[*exitcode.Refused](userfile.Explain(file, raw)); known {
			return nil, exitcode.Usagef(mistake.Result.Hint, "%s", mistake.Result.Message)
		}
		return nil, exitcode.Usagef("raftboard transcript state   prints the form", "%s: %v", file, err)
	}
	return cli.Settled(b.ImportWatermarks(ctx, all))
}

func (a *app) printState(ctx context.Context, b *client.Board) error {
	all, read, err := b.Watermarks(ctx, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	text := client.FormatWatermarks(all)
	view := render.View{Text: string(text), Object: render.From(jsonform.Watermarks(read.Rev, all))}
	for _, w := range all {
		view.Names = append(view.Names, strings.TrimSuffix(fmt.Sprintf("%s/%d", w.GetDesk(), w.GetThread()), "/0"))
	}
	return a.console.Out.Print(view)
}
