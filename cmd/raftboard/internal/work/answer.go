package work

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) answerCommand() *cobra.Command {
	value := cli.ValueFlags{MayBeText: true}
	c := cli.Leaf(cli.Verb{Use: "answer [KEY VALUE|-]", Short: "Answer what a job has asked you, or list the open questions",
		Long: `A job asks by posting an item with --ask NAME, and waiting for it. Only that name can answer. The answer
becomes the item's result, and the job learns who gave it. You can answer any item --for you in the same way.
VALUE is JSON or plain text. A number such as 3.10, which would be read back as 3.1, needs --text.
Without --text, yes and no become true and false, as the dashboard's buttons do.
If that job has ended, or is parked or past its timeout, a warning says so.

The list gives each question as KEY@VERSION. With that, the answer is refused if the question has changed.
A bare KEY is refused once it has asked anything else.`,
		Example: `raftboard post claims/approve '"Ship it?"' --for ann
raftboard answer claims/approve yes --as ann
raftboard answer`,
		Args: cobra.ArbitraryArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			switch {
			case len(args) == 0 && value.File == "":
				return a.listAsked(ctx, b)
			case len(args) == 0 || len(args) > 2:
				return exitcode.Usagef(a.console.Hint("{answer KEY}, with quotes around a text of several words"), "answer takes a key and one value")
			}
			answer, err := a.readAnswer(value, args[1:])
			if err != nil {
				return err
			}
			r, err := cli.Settled(b.Answer(ctx, args[0], answer))
			if err != nil {
				return err
			}
			// The board adds a message to a stored answer if no job is going to use it.
			if r.Message != "" {
				defer a.warnOfUnawaited(r)
			}
			return a.console.PrintWrite("answered", &boardpb.Command{}, r)
		})})
	value.Declare(c.Flags())
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) warnOfUnawaited(r *boardpb.Result) {
	a.console.Warn("warning: %s", r.Message)
	if r.Hint != "" {
		a.console.Warn("hint: %s", a.console.NodeHint(r.Hint, r.HintWording))
	}
}

// readAnswer turns yes and no into true and false, and other plain words into a JSON string. It refuses what begins
// like JSON but is broken, because an answer cannot be taken back.
func (a *app) readAnswer(value cli.ValueFlags, args []string) ([]byte, error) {
	raw, literal, err := value.Load(args, a.console.In.Text)
	if err != nil {
		return nil, err
	}
	if !value.Text {
		raw = bytes.TrimSpace(raw)
		if choice := queuetext.YesOrNo(string(raw)); choice != nil {
			return choice, nil
		}
		// A number that readers would get with other characters may be a version or a hash. Quotes are typed on purpose.
		if _, err := (job.Form{}).Result(raw); errors.Is(err, job.ErrUnclear) && raw[0] != '"' {
			return nil, exitcode.Usagef("add --text, or write the number in its shortest form, such as 10.5", "%s %v", raw, job.ErrUnclear)
		}
		if len(raw) == 0 || json.Valid(raw) || bytes.ContainsAny(raw[:1], `{["`) {
			return raw, userfile.Value{Field: value.Field, Argument: literal, TextFlag: true}.Check(raw)
		}
	}
	return render.AppendString(nil, string(raw)), userfile.CheckText("the answer", string(raw))
}

func (a *app) listAsked(ctx context.Context, b *client.Board) error {
	all, err := a.remote.AllWaits(ctx, b, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ASKED, All: true})
	if err != nil {
		return err
	}
	view := render.View{Table: &render.Table{Empty: "no question is open", Columns: render.Cols("KEY", "FOR", "FROM", "SINCE", "QUESTION")}}
	for _, row := range all.Items {
		question := render.Raw(row.Input).Text()
		if row.InputFiles > 0 { // first, because a long cell is cut
			question = "(with files) " + question
		}
		ref := cmp.Or(row.InputRef, row.Key)
		view.Table.Row(ref, row.Assignee, row.Parent, render.Time(row.PostedWallMs), question)
		view.Names = append(view.Names, ref)
		if row.Note != "" && !a.console.Out.Machine() {
			defer a.console.Warn("note on %s: %s", ref, render.Safe(row.Note))
		}
	}
	view.SetList(jsonform.Asked(all), "items")
	if len(all.Items) > 0 && !a.console.Out.Machine() {
		defer a.console.Suggest("to read one in full: {get KEY@VERSION}; to answer it: {answer KEY@VERSION}")
	}
	return a.console.Out.Print(view)
}
