package backlog

import (
	"cmp"
	"context"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
)

// checkName refuses the flags that do not go with --name.
func checkName(from fromFlags, identical bool) error {
	switch {
	case !from.post.Child:
		return exitcode.Usagef("add --child; to choose an item's key, write: post KEY VALUE", "only a child has a --name")
	case from.path != "":
		return exitcode.Usagef("leave out --name, and run this post as the command of a step, which later runs skip", "--name is for one child, and not for --from")
	case identical:
		return exitcode.Usagef("leave out --accept-identical", "a child with a --name may be posted again in any case")
	}
	return nil
}

// postNamed posts one child with a name, to a queue or, if that is "", under its own key.
func (a *app) postNamed(ctx context.Context, name, queue string, item *boardpb.Item, files []transfer.File, mode postMode) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	upload := transfer.Write{Key: cmp.Or(item.Key, sampleKeyIn(queue)), Files: files}
	if item.Attachments, err = upload.Upload(ctx, a.remote, a.console); err != nil {
		return cli.Refused(err)
	}
	return a.postAndPrint(ctx, cmp.Or(item.Key, queue+"/*"), item, mode, func() ([]string, *boardpb.Result, error) {
		return b.PostNamed(ctx, name, queue, []*boardpb.Item{item})
	})
}
