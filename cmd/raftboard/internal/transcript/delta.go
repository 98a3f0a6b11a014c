package transcript

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A delta is the messages that a reader has not yet accepted. It comes with a token, and accepting the token moves
// the reader's position behind those messages.

// accept accepts a token. The board needs a loop (a session) for that, so without --loop one is opened for this call.
func (a *app) accept(ctx context.Context, token string) (*boardpb.Result, error) {
	return a.remote.ApplyInLoop(ctx, &boardpb.Command{Op: &boardpb.Command_CommitDelta{CommitDelta: &boardpb.CommitDelta{Token: token}}})
}

// acceptShown is called after a delta was printed. If now is set, as by --accept, it accepts the token. Otherwise it prints the command
// that does so.
func (a *app) acceptShown(ctx context.Context, token string, now bool) error {
	switch {
	case token == "":
		return nil
	case now:
		_, err := a.accept(ctx, token)
		return err
	}
	a.console.Suggest("it is shown again until this is done: {transcript-accept $token}", token)
	return nil
}

func (a *app) deltaCommand() *cobra.Command {
	var now bool
	q := &wirepb.DeltaQuery{}
	c := cli.Leaf(cli.Verb{Use: "delta", Short: "Show the messages that are new to you",
		Long: `Start with "raftboard transcript show --accept". The delta repeats until you accept it, so a crash
loses no message.`,
		Example: `raftboard transcript show --accept --as lead
raftboard transcript post "The cache is slow." --as scout
raftboard transcript delta --accept --as lead`,
		Args: cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			got, read, err := b.Delta(ctx, q, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			if why := got.GetReinitialize(); why != wirepb.Reinitialize_REINITIALIZE_UNSPECIFIED {
				hint := a.console.Hint("{transcript-begin $desk $thread}", q.Desk, threadWord(q.Thread))
				if why == wirepb.Reinitialize_REINITIALIZE_GAP_TOO_LARGE {
					hint = a.console.Hint("read it in pages with {transcript-catch-up $desk $thread}", q.Desk, threadWord(q.Thread)) +
						", or skip to the newest messages with " + hint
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
	c.Flags().Uint64Var(&q.Thread, "thread", 0, "show the new replies to this message (default: the desk)")
	c.Flags().Uint64Var(&q.Before, "before", 0, "stop before this message, which you already know")
	c.Flags().BoolVar(&q.CatchUp, "catch-up", false, "deliver more than 2,048 new messages in pages (default: refuse)")
	c.Flags().BoolVar(&now, "accept", false, "accept the delta once it is printed")
	c.Flags().BoolVar(&q.Text, "fenced", false, "print text for a model, with tags around what other agents wrote")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "mark the tags around the text with these 8 to 64 random letters and digits")
	deskFlag(c, &q.Desk)
	return c
}

func (a *app) acceptCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "accept TOKEN", Short: "Mark the messages of a delta as read",
		Long: `TOKEN is the delta token that delta or show printed. If another process accepted it first, the exit
code is 4: ask for the delta again.`,
		Example: `raftboard transcript show --accept --as lead
raftboard transcript post "The cache is slow." --as scout
TOKEN=$(raftboard transcript delta --as lead -o json | grep -o 'General@[0-9#]*')
raftboard transcript accept "$TOKEN" --as lead`,
		Args: cobra.ExactArgs(1),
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
	c := cli.Leaf(cli.Verb{Use: "state", Short: "Show or change how far you have read each conversation",
		Long:    `The board keeps your position in at most 64 desks and threads.`,
		Example: `raftboard transcript state --as lead`,
		Args:    cobra.NoArgs,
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
	c.Flags().BoolVar(&drop, "drop", false, "forget your position in the desk or thread")
	c.Flags().Uint64Var(&present, "present", 0, "mark this message as known, so that no delta shows it")
	c.Flags().StringVar(&file, "import", "", "replace all positions with this file of earlier output, or - for standard input")
	c.Flags().Uint64Var(&thread, "thread", 0, "act on the thread of this message (default: the desk)")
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
		return nil, exitcode.Usagef(a.console.Hint("{transcript-state}   prints the form"), "%s: %v", file, err)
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
