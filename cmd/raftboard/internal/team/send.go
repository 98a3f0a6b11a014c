package team

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/readmarks"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

func (a *app) sendCommand() *cobra.Command {
	var letter client.Letter
	var wait time.Duration
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "send NAME TEXT", Short: "Send a message to an agent, an item or all, or ask a person",
		Long: `NAME may be several names with commas between them, and the name human reaches a person. A reply
needs no NAME. The TEXT - stands for standard input. Messages are part of the transcript, so they
are not private.

The key of an item in place of NAME reaches whoever works on it, now and in later attempts. So does a
reply to what a job has sent. The name all reaches everybody but the jobs that start later.

With --wait, send prints the answer, or exits with 124 if none comes in time. A later answer arrives
in your inbox. Only a reply with --person answers a question to human.`,
		Example: `raftboard send bob 'The API is merged.' --as ada
raftboard send --reply-to 1 'Thanks, rebasing now.' --as bob
raftboard send human 'May I drop the old table?' --as bob`,
		Args: cobra.MinimumNArgs(1),
		Run: func(ctx context.Context, args []string) (err error) {
			switch {
			case len(args) > 2:
				return exitcode.Usagef(hint.Local.Reword("put the text in quotes, and commas between names, as in bob,cat 'hello there'"),
					"send takes a NAME and one TEXT, and got %d arguments", len(args))
			case wait < 0:
				return exitcode.Usagef("--wait 5m", "--wait %v is negative", wait)
			case c.Flags().Changed("reply-to") && letter.ReplyTo == 0:
				return exitcode.Usagef(a.console.Hint("{inbox --all} shows their numbers"), "--reply-to 0 names no message")
			case len(args) == 1 && letter.ReplyTo == 0:
				return exitcode.Usagef(a.console.Hint("{send NAME}"), "send needs a NAME and a TEXT, or --reply-to and a TEXT")
			case len(args) == 2:
				letter.To = strings.Split(args[0], ",")
			}
			if letter.Text, err = cli.ReadText(args[len(args)-1:], "", a.console.In.Text); err != nil {
				return err
			}
			return a.send(ctx, letter, wait)
		}})
	c.Flags().Uint64Var(&letter.ReplyTo, "reply-to", 0, "answer the message with this number, whose author gets the reply")
	c.Flags().BoolVar(&letter.Person, "person", false, "say that a person wrote the message, which closes the question that it answers")
	c.Flags().DurationVar(&wait, "wait", 0, "wait this long for an answer, and print it (default: do not wait)")
	c.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return a.completeNames(cmd, args, typed)
	}
	return c
}

func (a *app) send(ctx context.Context, letter client.Letter, wait time.Duration) (err error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	letter.Item = a.ownInbox().Job.GetKey()
	send, loopID := b.Send, a.g.Loop
	if a.g.Loop != "" {
		send = b.AttachLoop(a.g.Loop).Send
	} else if wait > 0 { // only a live loop (a session on the board) shows others that somebody is there and waits for the answer
		var loop *client.Loop
		if loop, err = b.OpenLoop(ctx, client.LoopOptions{Label: "send"}); err != nil {
			return cli.Refused(err)
		}
		defer func() {
			if exitcode.From(err) == exitcode.Unavailable && ctx.Err() == nil {
				return // no node can be reached, so the loop is left to expire, which is harmless because it holds nothing
			}
			(&cli.Taker{Remote: a.remote, Loop: loop, TTL: loop.TTL()}).Close(ctx)
		}()
		send, loopID = loop.Send, loop.ID()
	}
	printRemarks := a.prepareRemarks(ctx, b, letter, loopID)
	r, err := cli.Settled(send(ctx, letter))
	if err != nil {
		return err
	}
	a.console.WarnOfWrite(r)
	printRemarks()
	sent, number := jsonform.Sent(r), r.GetVersion()
	if wait == 0 {
		return a.console.Out.Print(render.View{Object: render.From(sent), Names: []string{cli.Num(number)},
			Text: fmt.Sprintf("sent message %d  rev %d", number, r.GetRev())})
	}

	a.console.Warn("sent message %d; %s for an answer", number, cli.Waiting(wait))
	answers, _, err := b.Inbox(ctx, client.InboxOptions{AnswersTo: number, Wait: wait, Limit: inboxPage})
	sent.Add("messages", jsonform.Each(answers.GetRows(), jsonform.Letter))
	view := messagesView(sent, answers.GetRows(), "", nil)
	if err != nil {
		a.console.WarnOfLoss("message %d was sent, so do not repeat it; its answer will be in your inbox", number)
		// The refusal's own hint would say that the command is safe to repeat, but that would send the message twice.
		if refused, is := errors.AsType[*exitcode.Refused](cli.Refused(err)); is {
			err = &exitcode.Error{Status: exitcode.From(refused), Msg: "the wait for the answer failed: " + refused.Error(),
				Hint: a.console.Hint("to go on waiting: {inbox --wait 5m}")}
		}
		return cmp.Or(a.console.Out.Print(view), err)
	}
	if len(answers.GetRows()) == 0 {
		return cmp.Or(a.console.Out.Print(view), error(&exitcode.Error{Status: exitcode.Timeout,
			Msg:  fmt.Sprintf("nobody answered message %d within %v", number, wait),
			Hint: a.console.Hint("a later answer arrives in your inbox: {inbox --wait 5m}")}))
	}
	return a.deliver(view, func() error { return a.markAnswers(ctx, b, answers.GetRows()) })
}

// markAnswers marks printed answers as read.
func (a *app) markAnswers(ctx context.Context, b *client.Board, answers []*wirepb.ProjectRow) error {
	if a.console.Out.Form == render.FormName { // this form does not print the text of an answer
		return nil
	}
	_, err := readmarks.Mark(ctx, b, a.ownInbox(), answers)
	if errors.Is(err, client.ErrPresentSetOverflow) {
		a.console.Suggest("note: the answer stays unread, because too many were read ahead of an earlier message; {inbox} shows them")
		return nil
	}
	return cli.Refused(err)
}
