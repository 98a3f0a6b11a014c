package backlog

import (
	"context"
	"errors"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/worker/resultwait"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// resultAsText runs results --text, which prints the result of one item.
func (a *app) resultAsText(ctx context.Context, _ *client.Board, key string, f resultFlags) error {
	if strings.Contains(key, "*") {
		return exitcode.Usagef(a.console.Hint("{results $pattern -o $form}", key, "template={{.result}}"), "--text prints the result of one item, and %s is a pattern", key)
	}
	return a.printResultOf(ctx, key, 0, f)
}

// printResultOf waits for an item, and prints nothing but its result. since is the revision of the post, or 0 if that is unknown.
// That revision distinguishes the item from a later one under the same key.
func (a *app) printResultOf(ctx context.Context, key string, since uint64, f resultFlags) error {
	a.endPost() // any post is over, so the waits of the job that runs this command need not be held up any longer
	item, err := a.awaitResultOf(ctx, key, since, f)
	if err != nil {
		return err
	}
	for _, warning := range resultwait.Warnings(item) {
		a.console.WarnOfLoss("warning: %s: %s", key, warning)
	}
	if err := f.download(ctx, item); err != nil {
		return err
	}
	if a.console.Out.Machine() {
		return a.console.Out.Print(render.View{Object: render.From(jsonform.ItemResult(item)), Names: []string{key}})
	}
	hasFiles, isNull := len(item.Attachments) > 0, string(item.Result) == "null"
	if hasFiles && f.files == nil {
		a.console.Warn("%s", a.console.Hint("note: the result has $files; to download: {results $key --download .}", transfer.Text(item.Attachments), key))
	}
	const endLine = true
	switch {
	case len(item.Result) == 0, isNull && hasFiles: // the job printed nothing
		return nil
	case isNull:
		return a.console.Raw(item.Result, endLine)
	}
	return a.console.Raw([]byte(render.Raw(item.Result).Text()), endLine)
}

func (a *app) awaitResultOf(ctx context.Context, key string, since uint64, f resultFlags) (*wirepb.ItemResult, error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	inJob := cli.Getenv("RAFTBOARD_KEY") != "" || cli.Getenv("RAFTBOARD_BATCH_ITEM") != ""
	item, err := resultwait.For(ctx, b, key, resultwait.Options{Since: since, Limit: &f.wait, InJob: inJob, Outdated: f.outdated, Waiting: func(why *boardpb.Result) {
		a.console.Warn("waiting: %s; %s", why.Message, a.console.Worded(why.HintWording))
	}})
	waitAgain := a.console.Hint("the item stays in the queue; to wait for it: {results $key --text --wait forever}", key)
	refused, isRefusal := errors.AsType[*client.Error](err)
	switch {
	case errors.Is(err, context.Canceled):
		return nil, &exitcode.Error{Status: exitcode.Interrupted, Msg: "interrupted while waiting for " + key, Hint: waitAgain}
	case errors.Is(err, client.ErrTimeout):
		return nil, cli.Hinted(cli.Refused(err), waitAgain)
	case isRefusal && refused.Result.Key == key && refused.Result.HintWording != nil:
		return nil, cli.Hinted(cli.Refused(err), a.console.Worded(refused.Result.HintWording))
	case err != nil && since > 0:
		a.console.WarnOfLoss("note: %s was posted, but the wait for its result failed", key)
	}
	return item, cli.Refused(err)
}
