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
	"raftboard/internal/system/concurrent"
)

// findFiles finds and checks the files to attach to every row. Each row also gets the files in common, which
// --attach names.
func (c *backlogCheck) findFiles(list *postList, common []transfer.File) error {
	limits, files := transfer.NewUploader(c.a.console, c.board, c.settings), make([][]transfer.File, list.Len())
	for i := range files {
		item, err := list.Item(i)
		if err == nil {
			files[i], err = transfer.Find(transfer.Names(item.Attachments), common...)
		}
		if e, is := errors.AsType[*exitcode.Error](err); is {
			err = cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, e.Msg, e.Hint+`; a cell holds one path, one on each line, or a list such as ["a.pdf","b.pdf"]`)
		}
		if err = cmp.Or(err, limits.CheckSizes(files[i]), list.ctx.Err()); err != nil {
			return &client.ItemError{Index: i, Err: err}
		}
		if len(files[i]) > 0 {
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
	for earlier, refusedRow := 0, -1; ; {
		posted, err := c.postPass(ctx, list, opts, refusedRow < 0)
		posted.New, posted.Existing = posted.New+earlier, max(0, posted.Existing-earlier)
		row, named := errors.AsType[*client.ItemError](err)
		e, isRefusal := errors.AsType[*client.Error](err)
		rowLacksTicket := isRefusal && named && e.Result.GetField() == "ticket"
		if !rowLacksTicket || row.Index == refusedRow {
			return posted, err
		}
		earlier, refusedRow = posted.New, row.Index
	}
}

// postPass posts each row as soon as its files, and those of the rows before it, have arrived. The files of a row that
// was posted before are only hashed, so that the board can tell whether they differ. first is false for a repeated pass.
func (c *backlogCheck) postPass(ctx context.Context, list *postList, opts client.PostAllOptions, first bool) (client.Posted, error) {
	u, uploads := transfer.NewUploader(c.a.console, c.board, c.settings), make([][]*transfer.Upload, list.Len())
	u.Patience = opts.WaitForRoom
	explain := opts.CheckIndexes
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
			// An earlier run has sent this row. The board skips it even after a purge, so the first pass only hashes its files, which the
			// second argument of Add asks for. But if somebody has deleted the item, a later pass must upload them.
			if !isUnsent[i] {
				uploads[i] = u.Add(files, onBoard[i] || first)
			}
		}
		for _, i := range unsent {
			// If the parent has started afresh, a child from its earlier start runs again, and needs the new files.
			mayBeRedone := opts.Child && !first
			uploads[i] = u.Add(list.files[i], onBoard[i] && !mayBeRedone)
		}
		if !first {
			return nil
		}
		return cmp.Or(explain(unsent), u.CheckRoom(ctx))
	}
	var stop func()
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
	posted, err := c.board.PostFunc(ctx, list.Len(), list.item, opts)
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
	keys, onBoard := make([]string, 0, list.Len()), make([]bool, list.Len())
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
