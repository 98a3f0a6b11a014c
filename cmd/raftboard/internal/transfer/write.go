package transfer

import (
	"context"
	"errors"
	"time"

	"raftboard/client"
	"raftboard/client/worker/attachfile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// Write describes a write of one key, before its attached files are uploaded.
type Write struct {
	Key      string
	Files    []File
	Kept     []*boardpb.Attachment // the files that it carries over from the version before
	Lease    *boardpb.LeaseRef     // the lease that the write needs, or nil
	Patience time.Duration         // see Uploader
	DryRun   bool                  // only check
}

// Upload checks the key, the limits and the lease, and then sends the files. Without files it makes no call.
// The caller passes its error through cli.Refused.
func (w Write) Upload(ctx context.Context, remote *cli.Remote, console *cli.Console) ([]*boardpb.Attachment, error) {
	if len(w.Files) == 0 {
		return nil, nil
	}
	b, err := remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	described, err := remote.Describe(ctx)
	if err != nil {
		return nil, err
	}
	u := NewUploader(console, b, described.GetHead().GetSettings())
	u.Patience = w.Patience
	const onlyHash = false
	uploads := u.Add(w.Files, onlyHash)
	if err := u.CheckSizes(w.Files, w.Kept...); err != nil {
		return nil, err
	}
	// The files exceed the board's whole limit, so waiting for room would be in vain.
	if w.Patience > 0 && u.contentExceeds(ctx, attachfile.BoardLimit(u.settings)) {
		return nil, u.asError(attachfile.CheckTotal(u.settings, uint64(u.total)))
	}
	if err := checkKey(ctx, b, w.Key); err != nil {
		return nil, err
	}
	if err := u.CheckRoom(ctx); err != nil || w.DryRun {
		return nil, err
	}
	renewAfter, err := w.renew(ctx, remote)
	if err != nil {
		return nil, err
	}
	stopUploads := u.Start(ctx)
	defer stopUploads()
	// A goroutine waits for the uploads, and then ends the context sending. Until then, the loop below renews the lease.
	sending, sent := context.WithCancel(ctx)
	var stored []*boardpb.Attachment
	ended := concurrent.Start(func() (err error) {
		defer sent()
		stored, err = Await(uploads)
		return err
	})
	for concurrent.Sleep(sending, renewAfter) == nil {
		if _, err := w.renew(ctx, remote); err != nil && exitcode.From(err) != exitcode.Unavailable {
			return nil, err
		}
	}
	err = ended()
	return stored, err
}

// renew keeps the lease, because an upload may take longer than it lasts. It returns the time until the next renewal.
func (w Write) renew(ctx context.Context, remote *cli.Remote) (time.Duration, error) {
	const longest = cli.ShortestLoop / 6
	if w.Lease == nil {
		return longest, nil
	}
	r, err := remote.ApplyInLoop(ctx, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{Key: w.Lease.Key, Generation: w.Lease.Generation}}})
	return min(longest, time.Duration(r.GetExpiresInMs())*time.Millisecond/3), err
}

// checkKey refuses a key that is malformed or out of the caller's reach.
func checkKey(ctx context.Context, b *client.Board, key string) error {
	_, _, err := b.Attachments(ctx, &wirepb.AttachmentsQuery{Ref: key}, client.ReadOptions{})
	if errors.Is(err, client.ErrNotFound) { // a new key
		return nil
	}
	return err
}
