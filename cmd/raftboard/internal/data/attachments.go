package data

import (
	"cmp"
	"context"
	"fmt"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// attach uploads the files of a set or an append.
func (a *app) attach(ctx context.Context, cmd *boardpb.Command, attach transfer.Attach) (err error) {
	set, add := cmd.GetSet(), cmd.GetAppend()
	write := transfer.Write{Key: cmp.Or(set.GetKey(), add.GetKey())}
	if write.Files, err = transfer.Find(attach); err != nil || len(write.Files) == 0 {
		return err
	}
	if generation := cmp.Or(set.GetGeneration(), add.GetGeneration()); generation != 0 {
		write.Lease = &boardpb.LeaseRef{Key: write.Key, Generation: generation}
	} else if a.g.Loop != "" {
		// The upload renews the lease of --for-claim. Only the loop (the session) that holds a lease can do that, so this needs --loop.
		write.Lease = cmp.Or(set.GetForClaim(), add.GetForClaim())
	}
	files, err := write.Upload(ctx, a.remote, a.console)
	if set != nil {
		set.Attachments = files
	} else {
		add.Attachments = files
	}
	return cli.Refused(err)
}

// versionsToFetch returns the versions whose attached files --download fetches. For most keys that is the version that get has read. For
// an append key it is every entry that has files, the newest first.
func (a *app) versionsToFetch(ctx context.Context, b *client.Board, got *wirepb.GetAnswer, opts client.ReadOptions) (versions []transfer.Version, err error) {
	// The entry that get has read serves as the first page. Only an append key has a count above 1, and so further pages.
	page := &wirepb.HistoryAnswer{Entries: []*boardpb.Entry{got.GetEntry()}, HasMore: got.GetCount() > 1}
	for {
		marks := jsonform.MarksByRef(page.Marks)
		for _, e := range page.Entries {
			if e.Deleted && !e.Erased {
				return versions, nil
			}
			if len(e.Attachments) > 0 {
				a.console.WarnOfMark(jsonform.MarkOf(marks, e))
				versions = append(versions, transfer.Version{Key: e.Key, Ref: fmt.Sprintf("%s@%d", e.Key, e.Version), Files: e.Attachments})
			}
		}
		if !page.HasMore || len(page.Entries) == 0 {
			return versions, nil
		}
		last := page.Entries[len(page.Entries)-1]
		if page, _, err = b.History(ctx, last.Key, cli.ListPage, last.Version, opts); err != nil {
			return nil, cli.Refused(err)
		}
	}
}
