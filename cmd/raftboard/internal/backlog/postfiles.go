package backlog

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// findFiles finds and checks the files to attach to every row. Each row also gets the files in common, which
// --attach names.
func (c *backlogCheck) findFiles(list *postList, common []transfer.File, hidden transfer.Hidden) error {
	limits := transfer.NewUploader(c.a.console, c.board, c.settings) // it only checks sizes here
	files := make([][]transfer.File, list.Len())
	for i := range files {
		item, err := list.Item(i)
		if err == nil {
			files[i], err = transfer.Find(transfer.Attach{Paths: transfer.Names(item.Attachments), Hidden: hidden}, common...)
		}
		if e, is := errors.AsType[*exitcode.Error](err); is {
			err = cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, e.Msg, e.Hint+`; a cell holds one path, one on each line, or a list such as ["a.pdf","b.pdf"]`)
		}
		if err = cmp.Or(err, limits.CheckSizes(files[i]), list.ctx.Err()); err != nil {
			return &client.ItemError{Index: i, Err: err}
		}
		if len(files[i]) > 0 { // list.files is set only if some row has files
			list.files = files
		}
	}
	return nil
}

// placeholders returns stand-ins for files that are not uploaded yet. They take as much room in a request as the real attachments will.
func placeholders(files []transfer.File) (list []*boardpb.Attachment) {
	for _, f := range files {
		digits := strings.Repeat("0", 64)
		list = append(list, &boardpb.Attachment{Name: f.Name, Size: f.Size, Sha256: digits, Ticket: digits})
	}
	return list
}

// postWithFiles posts the rows, and uploads files only for those that the board lacks. If the board removes an item meanwhile, it
// refuses that row, because files that were not uploaded have no ticket, the proof of an upload. Another pass then uploads them.
func (c *backlogCheck) postWithFiles(ctx context.Context, list *postList, opts client.PostAllOptions) (client.Posted, error) {
	earlier := 0     // how many items the earlier passes have posted
	refusedRow := -1 // the row at which the last pass was refused
	for {
		isFirstPass := refusedRow < 0
		posted, err := c.postPass(ctx, list, opts, isFirstPass)
		// This pass has counted the items of the earlier passes as existing, but to the user they are new.
		posted.New += earlier
		posted.Existing = max(0, posted.Existing-earlier)
		row, named := errors.AsType[*client.ItemError](err)
		e, isRefusal := errors.AsType[*client.Error](err)
		rowLacksTicket := isRefusal && named && e.Result.GetField() == "ticket"
		if !rowLacksTicket || row.Index == refusedRow {
			return posted, err
		}
		earlier = posted.New
		refusedRow = row.Index
	}
}

// postPass posts each row as soon as its files, and those of the rows before it, have arrived. The files of a row that
// was posted before are only hashed, so that the board can tell whether they differ. first is false for a repeated pass.
func (c *backlogCheck) postPass(ctx context.Context, list *postList, opts client.PostAllOptions, first bool) (client.Posted, error) {
	u := transfer.NewUploader(c.a.console, c.board, c.settings)
	u.Patience = opts.WaitForRoom
	uploads := make([][]*transfer.Upload, list.Len())
	callersCheck := opts.CheckIndexes
	// PostFunc calls CheckIndexes before its first write, with the rows that no interrupted run has sent. This queues the uploads.
	opts.CheckIndexes = func(unsent []int) error {
		onBoard, err := c.rowsOnBoard(ctx, list)
		if err != nil {
			return err
		}
		isUnsent := make([]bool, list.Len())
		for _, i := range unsent {
			isUnsent[i] = true
		}
		for i, files := range list.files {
			if !isUnsent[i] {
				// An earlier run has sent this row. The board skips it even after a purge, so the first pass only hashes its files.
				// But if somebody has deleted the item, a later pass must upload them.
				onlyHash := onBoard[i] || first
				uploads[i] = u.Add(files, onlyHash)
			}
		}
		for _, i := range unsent {
			// A child is an item that a job posts. If that job has started afresh, its earlier children run again, and need the new files.
			mayBeRedone := opts.Child && !first
			onlyHash := onBoard[i] && !mayBeRedone
			uploads[i] = u.Add(list.files[i], onlyHash)
		}
		if !first {
			return nil
		}
		return cmp.Or(callersCheck(unsent), u.CheckRoom(ctx))
	}
	var stop func()
	// Ready gets each batch before it is sent. It waits for the first row's files, and cuts the batch at a row whose files are late.
	opts.Ready = func(batch []*boardpb.Item, indexes []int) (_ []*boardpb.Item, err error) {
		if stop == nil { // only now have all checks passed
			stop = u.Start(ctx)
		}
		for n, i := range indexes {
			if n > 0 && !transfer.Arrived(uploads[i]) {
				return batch[:n], nil
			}
			if batch[n].Attachments, err = transfer.Await(uploads[i]); err != nil {
				return nil, &client.ItemError{Index: i, Err: err}
			}
		}
		return batch, nil
	}
	posted, err := client.AllowPartial(c.board.PostFunc(ctx, list.Len(), list.item, opts))
	if stop != nil {
		stop()
	}
	if err == nil && opts.DryRun {
		c.a.console.Warn("would upload %s", u.Sum())
	} else if err == nil {
		c.a.console.Warn("uploaded %s", u.Sum())
	}
	return posted, err
}

// rowsOnBoard tells for each row with files whether its item exists. It reads each key by itself, because a token may
// reach no pattern that covers them all.
func (c *backlogCheck) rowsOnBoard(ctx context.Context, list *postList) ([]bool, error) {
	const readsAtOnce = 32
	keys := make([]string, 0, list.Len())
	onBoard := make([]bool, list.Len())
	for _, item := range list.all() {
		keys = append(keys, item.Key)
	}
	return onBoard, cmp.Or(list.err, concurrent.Each(len(keys), readsAtOnce, func(i int) error {
		if len(list.files[i]) == 0 {
			return nil
		}
		got, _, err := c.board.Get(ctx, keys[i], client.ReadOptions{})
		onBoard[i] = got.GetLease().GetPosted()
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return &client.ItemError{Index: i, Err: err}
		}
		return nil
	}))
}
